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
            # The address in the browser. Without it, newer versions of Vona fail on each page that the server renders.
            - {name: SERVER_SERVE_PROTOCOL, value: http}
            - {name: SERVER_SERVE_HOST, value: "localhost:8080"}
            - {name: SERVER_KEYS, valueFrom: {secretKeyRef: {name: shop, key: keys}}}
            # The default is SQLite, which pods cannot share. PostgreSQL is pg, with DATABASE_CLIENT_PG_*.
            - {name: DATABASE_DEFAULT_CLIENT, value: mysql}
            - {name: DATABASE_CLIENT_MYSQL_HOST, value: mysql}
            - {name: DATABASE_CLIENT_MYSQL_DATABASE, value: shop}
            - {name: DATABASE_CLIENT_MYSQL_USER, value: root}
            - {name: DATABASE_CLIENT_MYSQL_PASSWORD, valueFrom: {secretKeyRef: {name: shop, key: database-password}}}
          ports: [{name: http, containerPort: 7102}]
          # Vona opens its port after it has updated its tables.
          startupProbe: {tcpSocket: {port: http}, periodSeconds: 2, failureThreshold: 150}
          readinessProbe: {tcpSocket: {port: http}, periodSeconds: 5}
          livenessProbe: {tcpSocket: {port: http}, periodSeconds: 10}
          resources: {requests: {cpu: 250m, memory: 512Mi}, limits: {memory: 1Gi}}
          volumeMounts: [{name: home, mountPath: /home/node}]
      # Vona keeps uploads in ~/.vona, and 5.0.280 in ~/vona. In production, use a volume that all pods share.
      volumes: [{name: home, emptyDir: {}}]
---
apiVersion: v1
kind: Service
metadata:
  name: shop-web
spec:
  selector: {app: shop-web}
  ports: [{name: http, port: 80, targetPort: http}]
