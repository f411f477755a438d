# Makes operator and agent show each metric. All runs are manual, so that the answers stop changing.
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop-web}
spec:
  selector: {matchLabels: {app: shop-web}}
  template:
    metadata: {labels: {app: shop-web}}
    spec: {containers: [{name: app, image: "shop:1"}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata:
  name: shop
  annotations:
    cabloy.io/trigger: done/once,hangs/once,job/once
    cabloy.io/backfill: fails/once/2024-02-28T00:00:00Z/2024-03-01T00:00:00Z
spec:
  app: {framework: cabloy4, warmUp: false}
  workloads: [{name: shop-web}]
  redis: {host: redis}
  agent: {election: {ttl: 5s}, tracing: {endpoint: "APP_URL"}}
  history: {output: true}
  notifications: {secretRef: {name: notify}, receivers: [{name: hook, type: Webhook}]}
  schedules:
    - {name: done, cron: 0 0 29 2 *, runOn: AnyPod, target: {http: {path: /done}}}
    - {name: fails, description: Fails, cron: 0 0 29 2 *, target: {http: {path: /fails}}}
    - {name: hangs, cron: 0 0 29 2 *, target: {http: {path: /hangs, idempotent: true, body: {}}}}
    - {name: job, cron: 0 0 29 2 *, target: {queue: {module: shop-report, queueName: render}}}
  startups:
    - {name: migrate, gate: None, retry: {limit: 0}, target: {http: {path: /fails}}}
---
# It has the condition Stalled, because its cron expression is invalid.
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: invalid}
spec:
  app: {framework: generic}
  workloads: [{name: absent}]
  redis: {host: redis}
  schedules: [{name: never, cron: 0 0 31 2 *, target: {http: {path: /}}}]
