# Three Redis masters elect the leader, so schedules continue if one of them fails. Two roles have their own settings.
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata:
  name: shop
spec:
  app: {name: shop, framework: generic, port: 7002, healthPath: /healthz}
  workloads: [{name: shop-web}]
  redis:
    connections:
      default: {host: redis-main}
      lock-a: {host: redis-lock-a}
      lock-b: {host: redis-lock-b}
      lock-c: {host: redis-lock-c}
    roles:
      redlock: {connections: [lock-a, lock-b, lock-c]}
      queue: {db: 1}
      cache: {host: redis-main, keyPrefix: "cache_shop:"}
  agent: {election: {ttl: 3s}}
  schedules:
    - name: restock
      every: 2s
      target: {http: {path: /restock, body: {shelf: 7}}}
  startups:
    - name: migrate
      target: {http: {path: /migrate}}
