---
apiVersion: v1
data:
  client.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  db: '0'
  host: redis
  port: '6379'
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: cabloy-operator
    cabloy.io/cluster: mall
  name: mall-redis-default
  namespace: prod
---
apiVersion: v1
data:
  client.json: |
    [
      {
        "host": "redis",
        "port": 6379,
        "db": 0
      }
    ]
  masters: redis:6379
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: cabloy-operator
    cabloy.io/cluster: mall
  name: mall-redis-redlock
  namespace: prod
---
apiVersion: v1
data:
  boot.json: |
    {
      "format": 2,
      "app": "shop",
      "framework": "generic",
      "roles": [
        "default",
        "redlock"
      ],
      "configFrom": []
    }
  default.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  injected-fields: |
    the fields of the pod template
  redlock.json: |
    [
      {
        "host": "redis",
        "port": 6379,
        "db": 0
      }
    ]
immutable: true
kind: ConfigMap
metadata:
  annotations:
    cabloy.io/container-inputs: fe4c07f571
    cabloy.io/redis-inputs: 234806760d
    cabloy.io/workload-inputs: 2ede38daf4
  labels:
    app.kubernetes.io/managed-by: cabloy-operator
    cabloy.io/cluster: mall
  name: mall-boot-HASH
  namespace: prod
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    cabloy.io/cluster: mall
  labels:
    cabloy.io/claimed-by: uid-of-mall
  name: web
  namespace: prod
  resourceVersion: '1'
  uid: uid-of-web
spec:
  template:
    metadata:
      annotations:
        cabloy.io/boot: mall-boot-HASH
      labels:
        cabloy.io/cluster: mall
    spec:
      containers:
      - env:
        - name: CABLOY_BOOT_DIR
          value: /etc/cabloy/boot
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        name: app
        volumeMounts:
        - mountPath: /etc/cabloy/boot
          name: cabloy-boot
          readOnly: true
      volumes:
      - configMap:
          name: mall-boot-HASH
        name: cabloy-boot
