# One pod for one developer, with its own MySQL and Redis. Their data is lost when their pods restart.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop-local
resources: [../services, ../base]
sortOptions: {order: fifo}         # the CabloyCluster before the Deployment
# With the tag "latest" Kubernetes would always pull the image. kind: docker build --tag shop:dev … && kind load
# docker-image shop:dev
images: [{name: shop, newTag: dev}]
generatorOptions: {disableNameSuffixHash: true}   # kustomize does not know that the CabloyCluster names the Secret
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
            containers:
              - name: app
                env: [{name: EGG_SERVER_ENV, value: local}]
