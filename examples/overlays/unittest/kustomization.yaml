# A pod for running tests. Do not share its MySQL and Redis: in this environment CabloyJS drops its test databases and
# clears its keys at each start. No server and no agent run here. The operator only configures Redis.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop-unittest
resources: [../services, ../base]
sortOptions: {order: fifo}         # the CabloyCluster before the Deployment
images: [{name: shop, newTag: dev}]
generatorOptions: {disableNameSuffixHash: true}
secretGenerator:
  - name: shop-config
    files: [config.json]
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
                env: [{name: EGG_SERVER_ENV, value: unittest}]
                startupProbe: null
                readinessProbe: null
                livenessProbe: null
              - name: nginx
                lifecycle: null
  - patch: |
      apiVersion: cabloy.io/v1alpha1
      kind: CabloyCluster
      metadata: {name: shop}
      spec:
        app: {drain: {pause: 0s}}
        agent: {enabled: false}
