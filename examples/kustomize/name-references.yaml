# Tells Kustomize which fields of a CabloyCluster name other objects. List this file under `configurations`.
nameReference:
  - kind: Secret
    version: v1
    fieldSpecs:
      - {kind: CabloyCluster, path: spec/app/configFrom/secretRef/name}
      - {kind: CabloyCluster, path: spec/app/headers/valueFrom/secretKeyRef/name}
      - {kind: CabloyCluster, path: spec/notifications/secretRef/name}
      - {kind: CabloyCluster, path: spec/schedules/target/http/headers/valueFrom/secretKeyRef/name}
      - {kind: CabloyCluster, path: spec/startups/target/http/headers/valueFrom/secretKeyRef/name}
      - {kind: CabloyCluster, path: spec/redis/passwordSecretRef/name}
      - {kind: CabloyCluster, path: spec/redis/tls/caSecretRef/name}
      - {kind: CabloyCluster, path: spec/redis/tls/certSecretRef/name}
      - {kind: CabloyCluster, path: spec/redis/connections/default/passwordSecretRef/name}
      - {kind: CabloyCluster, path: spec/redis/connections/default/tls/caSecretRef/name}
      - {kind: CabloyCluster, path: spec/redis/connections/default/tls/certSecretRef/name}
      - {kind: CabloyCluster, path: spec/redis/connections/default/secretRef/name}
      - {kind: CabloyCluster, path: spec/redis/connections/default/sentinel/passwordSecretRef/name}
  - kind: Service
    version: v1
    fieldSpecs:
      - {kind: CabloyCluster, path: spec/redis/host}
      - {kind: CabloyCluster, path: spec/redis/connections/default/host}
  - kind: Deployment
    fieldSpecs:
      - {kind: CabloyCluster, path: spec/workloads/name}
      - {kind: CabloyCluster, path: spec/schedules/workloads}
  - kind: StatefulSet
    fieldSpecs:
      - {kind: CabloyCluster, path: spec/workloads/name}
      - {kind: CabloyCluster, path: spec/schedules/workloads}
  - kind: DaemonSet
    fieldSpecs:
      - {kind: CabloyCluster, path: spec/workloads/name}
      - {kind: CabloyCluster, path: spec/schedules/workloads}
