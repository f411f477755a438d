# A Vona app with its CabloyCluster. You provide MySQL, Redis and the Secret shop. For a trial,
# examples/overlays/services has both servers, with the database password "shop".
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [web.yaml, cluster.yaml]
images: [{name: shop, newTag: dev}]
