{{- $values := .Values.dashboard | default dict }}
{{- if $values.enabled }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "cabloy-operator.dashboardName" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "cabloy-operator.dashboardLabels" . | nindent 4 }}
{{- if .Values.rbac.create }}
{{- /* The empty name stands for all namespaces. */}}
{{- range .Values.watchNamespaces | default (list "") }}
{{- $kind := ternary "ClusterRole" "Role" (empty .) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ include "cabloy-operator.clusterName" $ }}:dashboard
  {{- with . }}
  namespace: {{ . }}
  {{- end }}
  labels:
    {{- include "cabloy-operator.dashboardLabels" $ | nindent 4 }}
rules:
- apiGroups: [cabloy.io]
  resources: [cabloyclusters]
  verbs: [list]
# It queries the agents at the addresses of their pods, so it needs neither pods/proxy nor pods/exec.
- apiGroups: [""]
  resources: [pods]
  verbs: [list]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [list]
{{- if $values.logs }}
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ include "cabloy-operator.clusterName" $ }}:dashboard
  {{- with . }}
  namespace: {{ . }}
  {{- end }}
  labels:
    {{- include "cabloy-operator.dashboardLabels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ include "cabloy-operator.clusterName" $ }}:dashboard
subjects:
  - kind: ServiceAccount
    name: {{ include "cabloy-operator.dashboardName" $ }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
{{- end }}
