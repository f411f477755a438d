apiVersion: apps/v1
kind: Deployment
metadata: {name: shop-web}
spec:
  selector: {matchLabels: {app: shop-web}}
  template:
    metadata: {labels: {app: shop-web}}
    spec:
      containers: [{name: app, image: "shop:1", env: [{name: TZ, value: UTC}]}]
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata:
  name: shop
  annotations: {cabloy.io/trigger: report/once}
spec:
  app: {name: shop, generation: v4, instances: [acme], mergesConfig: false, configFrom: [{secretRef: {name: database}}]}
  workloads: [{name: shop-web, nodeOptions: --max-old-space-size=512}]
  redis:
    connections: {default: {host: redis, passwordSecretRef: {name: redis, key: password}}}
    roles: {cache: {host: other, connection: default}}
  agent: {version: 0.1.0, election: {ttl: 3s}}
  schedules:
    - {name: tick, every: 1s, onUnknown: Skip, target: {http: {path: /tick}}}
    - {name: fails, every: 1s, pauseOnFailure: true, retry: {limit: 0}, target: {http: {path: /fails}}}
    - {name: gone, every: 1s, target: {http: {path: /gone, remembersRuns: true}}}
    - {name: report, cron: 0 0 29 2 *, onUnknown: Retry, target: {http: {path: /report, remembersRuns: true}}}
    - {name: sync, cron: 0 0 29 2 *, instances: All, target: {bean: {module: shop-report, name: schedule.sync}}}
  startups:
    - {name: migrate, scope: Cluster, target: {http: {path: /migrate, remembersRuns: true}}}
    - {name: warm, scope: Instance, target: {http: {path: /warm}}}
