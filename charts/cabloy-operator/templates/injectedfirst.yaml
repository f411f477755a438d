{{- if .Values.rbac.create }}
# Kubernetes starts the pods of a new Deployment before the operator can add its fields. They would serve without their
# migration, or with the wrong Redis. This policy refuses their ReplicaSet, and Kubernetes tries again with the fields.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "cabloy-operator.policyName" . }}.injected-first
  labels:
    {{- include "cabloy-operator.labels" . | nindent 4 }}
spec:
  # Without the CRD, the policy must not stop every Deployment.
  failurePolicy: Ignore
  paramKind:
    apiVersion: cabloy.io/v1alpha1
    kind: CabloyCluster
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [replicasets]
  variables:
    # A ReplicaSet has the annotations of its Deployment.
    - name: annotations
      expression: object.metadata.?annotations.orValue({})
    - name: isListed
      expression: >-
        object.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'Deployment' &&
          params.spec.workloads.exists(workload,
            workload.name == owner.name && workload.?kind.orValue('Deployment') == 'Deployment')) &&
        variables.annotations[?'cabloy.io/cluster'].orValue(params.metadata.name) == params.metadata.name
    - name: migrations
      expression: >-
        params.spec.?startups.orValue([]).filter(task,
          task.?run.orValue('') != 'OncePerPod' && task.?gate.orValue('') != 'None')
    - name: hasPreload
      expression: params.spec.app.framework != 'generic'
    - name: isFirstRevision
      expression: variables.annotations[?'deployment.kubernetes.io/revision'].orValue('') == '1'
    # The status names a boot ConfigMap for as long as the Deployment or one of its pods has the fields. An app that
    # serves without them loses nothing by a further release without them, and the operator may never add them.
    - name: hasHadFields
      expression: >-
        params.?status.?workloads.orValue([]).exists(workload, workload.kind == 'Deployment' && has(workload.boot) &&
          object.metadata.?ownerReferences.orValue([]).exists(owner, owner.name == workload.name))
    # A ReplicaSet does not name the strategy. But with Recreate it has no surge, and gets all pods at once. An app
    # that is scaled to zero looks the same, and has no old pods either.
    - name: oldPodsAreGone
      expression: >-
        !variables.isFirstRevision &&
        variables.annotations[?'deployment.kubernetes.io/max-replicas'].orValue('') == string(object.spec.replicas) &&
        variables.annotations[?'deployment.kubernetes.io/desired-replicas'].orValue('') == string(object.spec.replicas)
    - name: isExempt
      expression: >-
        variables.oldPodsAreGone || has(params.metadata.deletionTimestamp) ||
        variables.annotations[?'cabloy.io/inject'].orValue('') == 'false' ||
        params.metadata.?annotations[?'cabloy.io/paused'].orValue('') == 'true'
    - name: imagesWithScript
      expression: >-
        object.spec.template.spec.containers.filter(container, container.?env.orValue([]).exists(variable,
          variable.name == 'NODE_OPTIONS' && variable.?value.orValue('').contains('/etc/cabloy/boot/'))
        ).map(container, container.image)
    # The operator adds this volume where further containers with the app's image must wait. It leaves alone one that
    # has flags of its own.
    - name: hasUngatedContainer
      expression: >-
        object.spec.template.spec.?volumes.orValue([]).exists(volume, volume.name == 'cabloy-wait') &&
        object.spec.template.spec.containers.exists(container, container.image in variables.imagesWithScript &&
          !container.?env.orValue([]).exists(variable, variable.name == 'NODE_OPTIONS'))
    - name: hasFields
      expression: >-
        variables.hasPreload || variables.migrations.exists(task, has(task.target.command))
          ? size(variables.imagesWithScript) > 0 && !variables.hasUngatedContainer
          : object.spec.template.spec.?initContainers.orValue([]).exists(container, container.name == 'cabloy-agent')
    # An edit of the resource can ask for the first script. If the operator cannot apply that edit, the fields that
    # the Deployment has are all that will come. Fields with a script also have the second of these variables.
    - name: keepsFormerFields
      expression: >-
        params.?status.?observedGeneration.orValue(0) == params.metadata.generation &&
        params.?status.?conditions.orValue([]).exists(condition,
          condition.type in ['Accepted', 'WorkloadsApplied'] && condition.status == 'False') &&
        object.spec.template.spec.containers.exists(container,
          container.?env.orValue([]).exists(variable, variable.name == 'CABLOY_BOOT_DIR') &&
          !container.?env.orValue([]).exists(variable, variable.name == 'CABLOY_REPLACED_NODE_OPTIONS'))
  validations:
    - expression: >-
        !variables.isListed || !(variables.hasPreload || size(variables.migrations) > 0) ||
        !(variables.isFirstRevision || variables.hasHadFields) ||
        variables.isExempt || variables.hasFields || variables.keepsFormerFields
      messageExpression: >-
        'the pods wait for the settings of CabloyCluster ' + params.metadata.name + ': if that lasts, run cabloy status'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "cabloy-operator.policyName" . }}.injected-first
  labels:
    {{- include "cabloy-operator.labels" . | nindent 4 }}
spec:
  policyName: {{ include "cabloy-operator.policyName" . }}.injected-first
  validationActions: [Deny]
  # All resources in the namespace of the ReplicaSet.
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
