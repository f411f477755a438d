# The resource of the tests of `cabloy dev`. Its startup task is a route, so it needs no option.
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata:
  name: shop
spec:
  app: {name: shop, framework: generic, port: 7002, healthPath: /healthz}
  workloads: [{name: shop-web}]
  redis: {host: redis}
  agent: {election: {ttl: 3s}}
  schedules:
    - name: restock
      every: 2s
      target: {http: {path: /restock, body: {shelf: 7}}}
  startups:
    - name: migrate
      target: {http: {path: /migrate}}
