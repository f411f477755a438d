# One pod for one developer, with its own PostgreSQL and Redis. Their data is lost when their pods restart.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop-local
resources: [../services, ../../vona]
sortOptions: {order: fifo}         # the CabloyCluster before the Deployment
replicas: [{name: shop-web, count: 1}]
secretGenerator:
  - name: shop
    literals: [keys=only-for-a-trial, admin-password=only-for-a-trial, database-password=shop]
