{{- if .Values.rbac.create }}
# A manifest that gains NODE_OPTIONS replaces the value that loads the operator's scripts. The operator cannot repair
# that, so the deploy would wait for good, or its pods would start without them. This policy refuses the edit instead.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "cabloy-operator.policyName" . }}.node-options
  labels:
    {{- include "cabloy-operator.labels" . | nindent 4 }}
spec:
  # Without the CRD, the policy must not stop every edit.
  failurePolicy: Ignore
  paramKind:
    apiVersion: cabloy.io/v1alpha1
    kind: CabloyCluster
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [deployments, statefulsets, daemonsets]
  variables:
    - name: isClaimed
      expression: oldObject.metadata.?labels[?'cabloy.io/claimed-by'].orValue('') == params.metadata.uid
    - name: isExempt
      expression: >-
        has(params.metadata.deletionTimestamp) ||
        object.metadata.?annotations[?'cabloy.io/inject'].orValue('') == 'false' ||
        params.metadata.?annotations[?'cabloy.io/paused'].orValue('') == 'true'
    - name: containersWithScript
      expression: >-
        oldObject.spec.template.spec.containers.filter(container, container.?env.orValue([]).exists(variable,
          variable.name == 'NODE_OPTIONS' && variable.?value.orValue('').contains('--require /etc/cabloy/'))
        ).map(container, container.name)
    - name: replacesVariable
      expression: >-
        object.spec.template.spec.containers.exists(container, container.name in variables.containersWithScript &&
          container.?env.orValue([]).exists(variable,
            variable.name == 'NODE_OPTIONS' && !variable.?value.orValue('').contains('--require /etc/cabloy/')))
    # An undo and the operator exchange all injected fields at once, and the other ones may need no script. Both keep
    # the workload's labels, which kubectl replace does not.
    - name: exchangesFields
      expression: >-
        object.metadata.?labels[?'cabloy.io/claimed-by'].orValue('') == params.metadata.uid &&
        object.spec.template.spec.?volumes.orValue([]).filter(volume, volume.name == 'cabloy-boot')
          .map(volume, volume.?configMap.?name.orValue('')) !=
        oldObject.spec.template.spec.?volumes.orValue([]).filter(volume, volume.name == 'cabloy-boot')
          .map(volume, volume.?configMap.?name.orValue(''))
  validations:
    - expression: >-
        !variables.isClaimed || variables.isExempt || !variables.replacesVariable || variables.exchangesFields
      messageExpression: >-
        'this edit replaces NODE_OPTIONS, which loads the scripts of the operator: remove that variable from the ' +
        'manifest, and write its flags in workloads[].nodeOptions of CabloyCluster ' + params.metadata.name
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "cabloy-operator.policyName" . }}.node-options
  labels:
    {{- include "cabloy-operator.labels" . | nindent 4 }}
spec:
  policyName: {{ include "cabloy-operator.policyName" . }}.node-options
  validationActions: [Deny]
  # All resources in the namespace of the workload.
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
  {{- with .Values.watchNamespaces }}
  matchResources:
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: In
          values: {{ toJson . }}
  {{- end }}
{{- end }}
