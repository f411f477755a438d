apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata:
  name: {{ .Release.Name }}
spec:
  app: {framework: generic}
  workloads:
    - name: {{ .Release.Name }}-web
  redis:
    host: {{ .Values.redisHost | quote }}
  startups:
    - name: migrate
      # A hook runs at each upgrade. This task runs when the image or a variable changes.
      revision: {{ list .Values.image .Values.env | toJson | sha256sum | trunc 12 | quote }}
      target: {command: [node, /code/migrate.js]}
      {{- with .Values.migration }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
  schedules:
    - name: report
      cron: "0 3 * * *"
      target: {http: {path: /report}}
