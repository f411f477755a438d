{{- define "cabloy-operator.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "cabloy-operator.fullname" -}}
{{- $name := default .Chart.Name .Values.nameOverride }}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride | trunc 63 | trimSuffix "-" }}
{{- else if contains $name .Release.Name }}
{{- .Release.Name | trunc 63 | trimSuffix "-" }}
{{- else }}
{{- printf "%s-%s" .Release.Name $name | trunc 63 | trimSuffix "-" }}
{{- end }}
{{- end }}

{{/* Names of cluster-wide objects contain the namespace, so that two releases with the same name do not collide. */}}
{{- define "cabloy-operator.clusterName" -}}
{{- printf "%s:%s" .Release.Namespace (include "cabloy-operator.fullname" .) }}
{{- end }}

{{/* Same as clusterName, for kinds that allow no colon. */}}
{{- define "cabloy-operator.policyName" -}}
{{- printf "%s.%s" .Release.Namespace (include "cabloy-operator.fullname" .) }}
{{- end }}

{{- define "cabloy-operator.selectorLabels" -}}
app.kubernetes.io/name: {{ include "cabloy-operator.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "cabloy-operator.labels" -}}
{{ include "cabloy-operator.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/component: operator
app.kubernetes.io/part-of: cabloy
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" }}
{{- end }}

{{/* Takes a list of the context and further labels. These replace labels of the same name. */}}
{{- define "cabloy-operator.labelsWith" -}}
{{- mergeOverwrite (include "cabloy-operator.labels" (first .) | fromYaml) (last . | default dict) | toYaml }}
{{- end }}

{{- define "cabloy-operator.serviceAccountName" -}}
{{- if .Values.serviceAccount.create }}
{{- default (include "cabloy-operator.fullname" .) .Values.serviceAccount.name }}
{{- else }}
{{- default "default" .Values.serviceAccount.name }}
{{- end }}
{{- end }}

{{- define "cabloy-operator.image" -}}
{{- with .Values.image }}
{{- if .digest }}
{{- printf "%s@%s" .repository .digest }}
{{- else }}
{{- printf "%s:%s" .repository (.tag | default $.Chart.AppVersion) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Permissions of the operator in each namespace. It cannot read Secrets, but it can create them for the signing keys. */}}
{{- define "cabloy-operator.rules" -}}
# CabloyClusters. The operator patches them only to remove the finalizer of an earlier release.
- apiGroups: [cabloy.io]
  resources: [cabloyclusters]
  verbs: [get, list, watch, patch]
- apiGroups: [cabloy.io]
  resources: [cabloyclusters/status]
  verbs: [get, patch]
# Workloads of the apps: the operator adds the agent, volumes and variables to their pod templates.
- apiGroups: [apps]
  resources: [deployments, statefulsets, daemonsets]
  verbs: [get, list, watch, patch]
# CronJobs: the ConfigMap of a removed role stays while one names it.
- apiGroups: [batch]
  resources: [cronjobs]
  verbs: [list]
# Revisions of the workloads: they show which boot ConfigMaps are in use.
- apiGroups: [apps]
  resources: [replicasets, controllerrevisions]
  verbs: [get, list, watch]
{{- if .Values.rbac.scaleReplicaSets }}
# Optional: stops the pods that a new Deployment has started without the agent, before they serve.
- apiGroups: [apps]
  resources: [replicasets/scale]
  verbs: [patch]
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
{{- end }}
# Argo Rollouts that run the template of a Deployment: they have its pods.
- apiGroups: [argoproj.io]
  resources: [rollouts]
  verbs: [list]
# Files for agents and apps
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get, list, watch, create, patch, delete]
# Key that signs calls to the app: created once, and never read, changed or deleted.
- apiGroups: [""]
  resources: [secrets]
  verbs: [create]
# Pods: the operator polls their agents. A changed annotation makes kubelet refresh mounted files at once.
# It creates pods only as a dry run, before it changes a workload: see dryrun.yaml.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, patch, create]
# Events for kubectl describe. Only those of kubelet say that a mount or a probe has failed.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [list, create, patch]
{{- end }}

{{/* Address of the team's dashboard, if it has one. With `helm upgrade --reuse-values`, its values can be absent. */}}
{{- define "cabloy-operator.dashboardUrl" -}}
{{- $values := .Values.dashboard | default dict }}
{{- $ingress := $values.ingress | default dict }}
{{- if and $values.enabled $values.url }}
{{- $values.url | trimSuffix "/" }}
{{- else if and $values.enabled $ingress.enabled $ingress.hosts }}
{{- $rule := first $ingress.hosts }}
{{- $path := (first ($rule.paths | default (list dict))).path | default "" | trimSuffix "/" }}
{{- if not (regexMatch "^[^*]+$" $rule.host | and (regexMatch "^(/[A-Za-z0-9._-]+)*$" $path)) }}
{{- fail "the first host or path of dashboard.ingress is a pattern: write the address in dashboard.url" }}
{{- end }}
{{- printf "%s://%s%s" (ternary "https" "http" (not (empty $ingress.tls))) $rule.host $path }}
{{- end }}
{{- end }}

{{/* Takes the context. The operator's selectors must not match the dashboard's pods. */}}
{{- define "cabloy-operator.dashboardSelectorLabels" -}}
app.kubernetes.io/name: cabloy-dashboard
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "cabloy-operator.dashboardLabels" -}}
{{- include "cabloy-operator.labelsWith" (list . (dict "app.kubernetes.io/name" "cabloy-dashboard" "app.kubernetes.io/component" "dashboard")) }}
{{- end }}

{{- define "cabloy-operator.dashboardName" -}}
{{- printf "%s-dashboard" (include "cabloy-operator.fullname" . | trunc 53 | trimSuffix "-") }}
{{- end }}
