# Three pods behind an Ingress. You provide Redis, PostgreSQL and the Secrets shop, redis-main and shop-tls.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop-prod
resources: [uploads.yaml, ../../vona, ingress.yaml]
sortOptions: {order: fifo}         # the CabloyCluster before the Deployment
replicas: [{name: shop-web, count: 3}]
images: [{name: shop, newName: registry.example.com/shop, newTag: "42"}]
patches:
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop-web}
      spec:
        template:
          spec:
            volumes: [{name: home, emptyDir: null, persistentVolumeClaim: {claimName: shop-uploads}}]
            # Keeps the pods on different nodes, so that a drain does not send a repeated run to the next pod that it evicts.
            topologySpreadConstraints:
              - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: shop-web}}}
            containers:
              - name: app
                env:
                  # The address in ingress.yaml.
                  - {name: SERVER_SERVE_PROTOCOL, value: https}
                  - {name: SERVER_SERVE_HOST, value: shop.example.com}
                  # The number of parts of the host in ingress.yaml. With fewer, Vona takes "shop" for a tenant, and answers 423.
                  - {name: SERVER_SUBDOMAINOFFSET, value: "3"}
  - patch: |
      apiVersion: cabloy.io/v1alpha1
      kind: CabloyCluster
      metadata: {name: shop}
      spec:
        redis:
          host: redis-main
          passwordSecretRef: {name: redis-main, key: password}
          roles:
            cache: {host: redis-cache}
        nativeScheduleHistory: {completed: 100, failed: 100}
