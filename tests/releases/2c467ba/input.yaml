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
  app: {framework: cabloy4, tenants: [acme], configMerge: false, configFrom: [{secretRef: {name: database}}]}
  workloads: [{name: shop-web, nodeOptions: --max-old-space-size=512}]
  redis:
    connections: {default: {host: redis, passwordSecretRef: {name: redis, key: password}}}
    roles: {cache: {host: 127.0.0.1, port: REDIS_PORT}}
  agent: {election: {ttl: 3s}}
  history: {runs: 50, maxAge: 365d, output: true}
  schedules:
    - {name: tick, runOn: AnyPod, every: 1s, onTimeout: Fail, target: {http: {path: /tick}}}
    - {name: fails, every: 1s, pauseOnFailure: true, retry: {limit: 0}, target: {http: {path: /fails}}}
    - {name: gone, every: 1s, target: {http: {path: /gone, idempotent: true}}}
    - {name: report, description: Sales, cron: 0 0 29 2 *, onTimeout: Retry, onInterrupt: Retry, target: {http: {path: /report, idempotent: true}}}
    - {name: sync, shards: 2, cron: 0 0 29 2 *, tenants: All, target: {bean: {module: shop-report, name: schedule.sync}}}
  startups:
    - {name: migrate, run: OncePerRevision, retry: {limit: 1, initialDelay: 100ms}, target: {http: {path: /migrate, idempotent: true}}}
    - {name: warm, run: OncePerPod, target: {http: {path: /warm}}}
