# The app in bootstrap.js, with its resource. `make demo` bundles it with ioredis into the ConfigMap tickets-code.
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: tickets}
spec:
  app: {framework: vona, configMerge: true}
  workloads: [{name: tickets-web}]
  redis: {host: redis}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: tickets-web}
spec:
  replicas: 2
  selector: {matchLabels: {app: tickets-web}}
  template:
    metadata: {labels: {app: tickets-web}}
    spec:
      containers:
        - name: app
          image: node:26-slim
          command: [node, /code/bootstrap.js]
          env: [{name: AUDIT_URL, value: "redis://redis/3"}]
          ports: [{containerPort: 7102}]
          readinessProbe: {tcpSocket: {port: 7102}, periodSeconds: 1}
          volumeMounts: [{name: code, mountPath: /code}]
      volumes: [{name: code, configMap: {name: tickets-code}}]
---
# `make demo` moves the app to this server.
apiVersion: apps/v1
kind: Deployment
metadata: {name: redis-other}
spec:
  selector: {matchLabels: {app: redis-other}}
  template:
    metadata: {labels: {app: redis-other}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: redis
          image: redis:7
          ports: [{containerPort: 6379}]
          readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: redis-other}
spec: {selector: {app: redis-other}, ports: [{port: 6379}]}
