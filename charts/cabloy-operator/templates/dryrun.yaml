{{- if .Values.rbac.create }}
# A role cannot allow only dry runs. This policy keeps the operator from creating real pods.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "cabloy-operator.policyName" . }}.dry-run
  labels:
    {{- include "cabloy-operator.labels" . | nindent 4 }}
spec:
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods]
  matchConditions:
    - name: operator
      expression: request.userInfo.username == "system:serviceaccount:{{ .Release.Namespace }}:{{ include "cabloy-operator.serviceAccountName" . }}"
  validations:
    - expression: request.dryRun
      reason: Forbidden
      message: the Cabloy operator creates pods only as a dry run
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "cabloy-operator.policyName" . }}.dry-run
  labels:
    {{- include "cabloy-operator.labels" . | nindent 4 }}
spec:
  policyName: {{ include "cabloy-operator.policyName" . }}.dry-run
  validationActions: [Deny]
{{- end }}
