{{- if gt (int .Values.replicas) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "cabloy-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "cabloy-operator.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "cabloy-operator.selectorLabels" . | nindent 6 }}
{{- end }}
