apiVersion: apps/v1
kind: Deployment
metadata:
  name: pg
spec:
  selector: {matchLabels: {app: pg}}
  strategy: {type: Recreate}
  template:
    metadata: {labels: {app: pg}}
    spec:
      containers:
        - name: pg
          image: postgres:18
          env:
            - {name: POSTGRES_DB, value: shop}
            - {name: POSTGRES_USER, value: shop}
            - {name: POSTGRES_PASSWORD, value: shop}
          ports: [{containerPort: 5432}]
          readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 2}
          resources: {limits: {memory: 512Mi}}
---
apiVersion: v1
kind: Service
metadata:
  name: pg
spec:
  selector: {app: pg}
  ports: [{port: 5432}]
