# Schedules of a CabloyJS app in docker-compose. Kubernetes runs the same file.
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata:
  name: shop                       # "name" in the app's package.json
spec:
  app: {framework: cabloy4}        # or vona, or generic for any other HTTP app
  workloads: [{name: shop-web}]    # only Kubernetes needs it
  redis: {host: redis}             # only Kubernetes needs it
  schedules:
    - name: nightly-report
      cron: "0 3 * * *"
      timeZone: Asia/Shanghai
      catchUp: {policy: Latest, window: 6h}   # outside Kubernetes, a tick is otherwise missed after a minute
      retry: {limit: 3}
      target: {http: {path: /api/shop/report/nightly}}
