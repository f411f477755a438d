{{/*
Forms of release 0.1.0-alpha.1 (format 1). `helm upgrade --reuse-values` renders these templates with its values.yaml, which
lacks all newer values.
*/}}

{{- define "cabloy-operator.replicas" -}}
{{ kindIs "invalid" .Values.replicas | ternary 1 .Values.replicas }}
{{- end }}

{{- define "cabloy-operator.hasAgentResources" -}}
{{- if not (kindIs "invalid" .Values.agent.resources) }}true{{ end }}
{{- end }}

{{/* Its operator takes no Lease. It must end before a newer one starts, or each would undo the work of the other. */}}
{{- define "cabloy-operator.replacesFormat1" -}}
{{- $present := lookup "apps/v1" "Deployment" .Release.Namespace (include "cabloy-operator.fullname" .) }}
{{- if $present }}
{{- if not (contains "--lease=" (toJson $present.spec.template.spec.containers)) }}true{{ end }}
{{- else if kindIs "invalid" .Values.replicas }}true{{ end }}
{{- end }}
