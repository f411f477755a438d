# Three pods behind an Ingress. You provide Redis, MySQL and the Secrets shop-config, redis-main and shop-tls.
# On an empty database, CabloyJS creates the users root and admin with the password 123456. Change both before the
# Ingress is public.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop-prod
resources: [uploads.yaml, ../base, ingress.yaml]
sortOptions: {order: fifo}         # the CabloyCluster before the Deployment
replicas: [{name: shop-web, count: 3}]
images: [{name: shop, newName: registry.example.com/shop, newTag: "42"}]
patches: [{path: web.yaml}, {path: cluster.yaml}]
secretGenerator:
  # The number of parts of the host in ingress.yaml. With fewer, CabloyJS takes "shop" for a tenant, and answers 423.
  - name: shop-host
    literals: ['config={"subdomainOffset": 3}']
    options: {disableNameSuffixHash: true}
