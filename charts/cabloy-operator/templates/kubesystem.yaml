{{- if and .Values.rbac.create (not .Values.watchNamespaces) (ne .Release.Namespace "kube-system") }}
# A ClusterRole cannot exclude a namespace. This policy keeps the operator from changing anything in kube-system.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "cabloy-operator.policyName" . }}
  labels:
    {{- include "cabloy-operator.labels" . | nindent 4 }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: kube-system
    resourceRules:
      # Without the scope, the selector would also match all objects that have no namespace.
      - apiGroups: ["*"]
        apiVersions: ["*"]
        operations: ["*"]
        resources: ["*/*"]
        scope: Namespaced
  matchConditions:
    - name: operator
      expression: request.userInfo.username == "system:serviceaccount:{{ .Release.Namespace }}:{{ include "cabloy-operator.serviceAccountName" . }}"
  validations:
    - expression: "false"
      reason: Forbidden
      message: the Cabloy operator changes nothing in kube-system
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "cabloy-operator.policyName" . }}
  labels:
    {{- include "cabloy-operator.labels" . | nindent 4 }}
spec:
  policyName: {{ include "cabloy-operator.policyName" . }}
  validationActions: [Deny]
{{- end }}
