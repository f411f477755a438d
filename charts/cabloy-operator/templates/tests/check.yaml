# `helm test` runs this pod. It lacks the operator's labels, so that the Service and the budget do not count it.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "cabloy-operator.fullname" . | trunc 57 }}-check
  namespace: {{ .Release.Namespace }}
  annotations:
    helm.sh/hook: test
    # The pod stays until the next test, because `helm test --logs` fails without it.
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  serviceAccountName: {{ include "cabloy-operator.serviceAccountName" . }}
  automountServiceAccountToken: true
  {{- range $name := tuple "imagePullSecrets" "nodeSelector" "tolerations" }}
  {{- with get $.Values $name }}
  {{ $name }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  securityContext:
    runAsNonRoot: true
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: check
      image: {{ include "cabloy-operator.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args:
        - check
        - --lease={{ .Release.Namespace }}/{{ include "cabloy-operator.fullname" . }}
        {{- range .Values.watchNamespaces }}
        - --watch-namespace={{ . }}
        {{- end }}
      resources: {{ toJson .Values.resources }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
