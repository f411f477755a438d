{{- /*
`helm upgrade --reuse-values` passes the values.yaml of the first installation on to each later chart. So `replicas` and
`agent.resources` can be absent.
*/ -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "cabloy-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "cabloy-operator.labels" . | nindent 4 }}
spec:
  # One replica works, and another takes over if it ends. Apps run without any operator.
  replicas: {{ kindIs "invalid" .Values.replicas | ternary 1 .Values.replicas }}
  selector:
    matchLabels:
      {{- include "cabloy-operator.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "cabloy-operator.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "cabloy-operator.serviceAccountName" . }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: operator
          image: {{ include "cabloy-operator.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - run
            - --agent-image={{ .Values.agent.image.repository }}
            - --agent-version={{ .Values.agent.image.tag | default .Chart.AppVersion }}
            - --agent-pull-policy={{ .Values.agent.image.pullPolicy }}
            {{- if not (kindIs "invalid" .Values.agent.resources) }}
            - {{ printf "--agent-resources=%s" (toJson .Values.agent.resources) | quote }}
            {{- end }}
            - --listen=[::]:8080
            - --lease={{ .Release.Namespace }}/{{ include "cabloy-operator.fullname" . }}
            - --concurrency={{ .Values.concurrency }}
            - --log-format={{ .Values.log.format }}
            {{- with include "cabloy-operator.dashboardUrl" . }}
            - --dashboard-url={{ . }}
            {{- end }}
            {{- range .Values.watchNamespaces }}
            - --watch-namespace={{ . }}
            {{- end }}
            {{- with .Values.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          env:
            - name: CABLOY_LOG
              value: {{ .Values.log.level | quote }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: metrics
              containerPort: 8080
          startupProbe:
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 2
            timeoutSeconds: 3
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- with .Values.topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "cabloy-operator.selectorLabels" . | nindent 14 }}
        {{- end }}
