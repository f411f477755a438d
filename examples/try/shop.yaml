# The resource of the sample app in this folder. `make try` runs both. Edit a schedule or a role while they run.
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: shop}
spec:
  app: {framework: generic, port: 7012}
  workloads: [{name: shop-web}]
  redis:
    host: redis
    roles:
      queue: {host: redis-queue}
  schedules:
    - name: restock
      description: Refills the shelves
      every: 5s
      target: {http: {path: /restock}}
    - name: report
      description: Prints the sales for the office
      every: 10s
      target: {http: {path: /report}}
    - name: clean-up
      cron: "* * * * *"
      target: {http: {path: /clean-up}}
    - name: nightly-backup
      cron: "0 3 * * *"
      timeZone: Asia/Shanghai
      suspend: true
      target: {http: {path: /restock}}
  startups:
    - name: migrate
      target: {http: {path: /migrate}}
