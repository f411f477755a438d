apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-web
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels:
      app: {{ .Release.Name }}-web
  template:
    metadata:
      labels:
        app: {{ .Release.Name }}-web
    spec:
      containers:
        - name: app
          image: {{ .Values.image | quote }}
          command: [node, /code/server.js]
          ports: [{containerPort: 3000}]
          # The list is never empty, because Helm 3 would then remove the operator's variables.
          env:
            - {name: PORT, value: "3000"}
            {{- range $name, $value := .Values.env }}
            - {name: {{ $name | quote }}, value: {{ $value | quote }}}
            {{- end }}
          readinessProbe:
            periodSeconds: 2
            httpGet:
              port: 3000
              httpHeaders: [{name: Host, value: shop.example.com}]
          volumeMounts: [{name: code, mountPath: /code}]
      volumes:
        - name: code
          configMap:
            name: {{ .Release.Name }}-code
