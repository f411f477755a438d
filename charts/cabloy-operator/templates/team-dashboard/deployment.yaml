{{- $values := .Values.dashboard | default dict }}
{{- if $values.enabled }}
{{- $image := $values.image | default dict }}
{{- $secret := $values.keySecretRef | default dict }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "cabloy-operator.dashboardName" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "cabloy-operator.dashboardLabels" . | nindent 4 }}
spec:
  # It stores nothing, and nothing depends on it.
  replicas: 1
  selector:
    matchLabels:
      {{- include "cabloy-operator.dashboardSelectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "cabloy-operator.dashboardLabels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ include "cabloy-operator.dashboardName" . }}
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: dashboard
          image: {{ $image.repository | default (regexReplaceAll "cabloy-operator$" .Values.image.repository "cabloy-cli") }}:{{ $image.tag | default .Chart.AppVersion }}
          imagePullPolicy: {{ $image.pullPolicy | default "IfNotPresent" }}
          {{- if not (or $image.repository (hasSuffix "cabloy-operator" .Values.image.repository)) }}
          {{- fail "write the repository of the image cabloy-cli in dashboard.image.repository" }}
          {{- end }}
          args:
            - dashboard
            - --listen=[::]:7099
            - --key-file=/etc/cabloy/dashboard/key
            {{- with include "cabloy-operator.dashboardUrl" . }}
            - --url={{ . }}
            {{- end }}
            {{- if $values.logs }}
            - --logs
            {{- end }}
            {{- range .Values.watchNamespaces }}
            - --watch-namespace={{ . }}
            {{- end }}
          env:
            - name: TZ
              value: {{ $values.timeZone | default "UTC" | quote }}
          ports:
            - name: http
              containerPort: 7099
          readinessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            timeoutSeconds: 3
          {{- with $values.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: key
              mountPath: /etc/cabloy/dashboard
              readOnly: true
      volumes:
        - name: key
          secret:
            secretName: {{ required "the dashboard needs a key: write the name of its Secret in dashboard.keySecretRef.name" $secret.name | quote }}
            items:
              - key: {{ $secret.key | default "key" | quote }}
                path: key
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
