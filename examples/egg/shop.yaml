apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: shop}
spec:
  app: {framework: generic, port: 7001}
  workloads: [{name: shop-web}]
  redis: {host: redis}
  schedules:
    - name: report
      cron: "0 0 3 * * *"            # as in app/schedule/report.js
      timeZone: Asia/Shanghai        # egg uses the zone of the machine, and the default here is UTC
      retry: {limit: 3}
      target: {http: {path: /schedules/report, idempotent: true}}
