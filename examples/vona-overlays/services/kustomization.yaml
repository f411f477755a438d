# The services `pg` and `redis` of Vona's docker-compose.yml, for tests only: data is lost when a pod restarts.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [pg.yaml, redis.yaml]
