# A pod for running tests, from an image with the project's sources. Do not share its PostgreSQL and Redis: in tests, Vona
# clears its keys at each start. No server and no agent run here. The operator only configures Redis.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop-unittest
resources: [../services, ../../vona]
sortOptions: {order: fifo}         # the CabloyCluster before the Deployment
replicas: [{name: shop-web, count: 1}]
secretGenerator:
  - name: shop
    literals: [keys=only-for-a-trial, admin-password=only-for-a-trial, database-password=shop]
images: [{name: shop, newTag: sources}]
patches:
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop-web}
      spec:
        template:
          spec:
            terminationGracePeriodSeconds: 1
            containers:
              - name: app
                command: [sleep, infinity]
                startupProbe: null
                readinessProbe: null
                livenessProbe: null
  - patch: |
      apiVersion: cabloy.io/v1alpha1
      kind: CabloyCluster
      metadata: {name: shop}
      spec:
        app: {drain: {pause: 0s}}
        agent: {enabled: false}
