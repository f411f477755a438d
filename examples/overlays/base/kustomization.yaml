# Shared by all environments: the app and its CabloyCluster.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# The resource comes first, so that the first pods wait for their agent. An overlay must repeat sortOptions.
resources: [cluster.yaml, web.yaml]
sortOptions: {order: fifo}
configMapGenerator:
  - name: nginx
    files: [nginx.conf]
