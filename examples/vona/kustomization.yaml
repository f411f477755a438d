# A Vona app with its CabloyCluster. You provide PostgreSQL, Redis and the Secret shop. For a trial,
# examples/vona-overlays/services has both servers, with the database password "shop".
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# The resource comes first, so that the first pods wait for their agent. An overlay must repeat sortOptions.
resources: [cluster.yaml, web.yaml]
sortOptions: {order: fifo}
images: [{name: shop, newTag: dev}]
