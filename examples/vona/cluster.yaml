apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata:
  name: shop                       # APP_NAME in web.yaml
spec:
  app: {framework: vona}
  workloads: [{name: shop-web}]
  redis: {host: redis}
