{{- $values := .Values.dashboard | default dict }}
{{- if $values.enabled }}
{{- $service := $values.service | default dict }}
{{- $ingress := $values.ingress | default dict }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cabloy-operator.dashboardName" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "cabloy-operator.dashboardLabels" . | nindent 4 }}
  {{- with $service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type | default "ClusterIP" }}
  selector:
    {{- include "cabloy-operator.dashboardSelectorLabels" . | nindent 4 }}
  ports:
    - name: http
      port: {{ $service.port | default 80 }}
      targetPort: http
{{- if $ingress.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "cabloy-operator.dashboardName" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "cabloy-operator.dashboardLabels" . | nindent 4 }}
  {{- with $ingress.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with $ingress.tls }}
  tls:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- range $ingress.hosts }}
    - host: {{ .host | quote }}
      http:
        paths:
          {{- range .paths | default (list dict) }}
          - path: {{ .path | default "/" | quote }}
            pathType: {{ .pathType | default "Prefix" }}
            backend:
              service:
                name: {{ include "cabloy-operator.dashboardName" $ }}
                port:
                  name: http
          {{- end }}
    {{- else }}
    {{- fail "the dashboard's Ingress needs a host: write it in dashboard.ingress.hosts" }}
    {{- end }}
{{- end }}
{{- end }}
