apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop-web
spec:
  replicas: 2
  selector: {matchLabels: {app: shop-web}}
  strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
  template:
    metadata: {labels: {app: shop-web}}
    spec:
      securityContext: {runAsNonRoot: true, fsGroup: 1000}
      containers:
        - name: app
          image: shop
          env:
            - {name: APP_NAME, value: shop}          # all Redis keys begin with it
            - {name: SERVER_WORKERS, value: "1"}     # with more, a worker that dies is not restarted
            - {name: SERVER_LISTEN_HOSTNAME, value: "0.0.0.0"}     # "::" in a cluster with IPv6
            # The address in the browser. Without it, Vona builds links from the Host header of each request.
            - {name: SERVER_SERVE_PROTOCOL, value: http}
            - {name: SERVER_SERVE_HOST, value: "localhost:8080"}
            - {name: CORS_WHITE_LIST, value: ""}     # other origins whose pages may call the app, with commas
            - {name: SERVER_KEYS, valueFrom: {secretKeyRef: {name: shop, key: keys}}}
            # Each new tenant gets the user admin with this password. Vona's default is 123456.
            - {name: HOME_USER_PASSWORD_DEFAULT_ADMIN, valueFrom: {secretKeyRef: {name: shop, key: admin-password}}}
            - {name: DATABASE_CLIENT_PG_HOST, value: pg}
            - {name: DATABASE_CLIENT_PG_DATABASE, value: shop}
            - {name: DATABASE_CLIENT_PG_USER, value: shop}
            - {name: DATABASE_CLIENT_PG_PASSWORD, valueFrom: {secretKeyRef: {name: shop, key: database-password}}}
            # The default is in ~/.vona, where all pods would write the same files.
            - {name: LOGGER_DIR, value: /var/log/vona}
          ports: [{name: http, containerPort: 7102}]
          # Vona opens its port after it has updated its tables.
          startupProbe: {tcpSocket: {port: http}, periodSeconds: 2, failureThreshold: 150}
          readinessProbe: {tcpSocket: {port: http}, periodSeconds: 5}
          livenessProbe: {tcpSocket: {port: http}, periodSeconds: 10}
          resources: {requests: {cpu: 250m, memory: 512Mi}, limits: {memory: 1Gi}}
          volumeMounts:
            - {name: home, mountPath: /home/node}
            - {name: logs, mountPath: /var/log/vona}
      volumes:
        - {name: home, emptyDir: {}}                 # uploads, in ~/.vona; in production, a volume that all pods share
        - {name: logs, emptyDir: {}}
---
apiVersion: v1
kind: Service
metadata:
  name: shop-web
spec:
  selector: {app: shop-web}
  ports: [{name: http, port: 80, targetPort: http}]
