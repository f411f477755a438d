# Names of the objects. Default: the name of the release.
nameOverride: ""
fullnameOverride: ""

image:
  # There are no published images yet: build them, and write your registry here and in agent.image.repository. The default
  # is for images that the nodes already have. No registry can serve it.
  repository: localhost/cabloy-operator
  # Default: the chart's appVersion.
  tag: ""
  # sha256:…, used instead of the tag.
  digest: ""
  pullPolicy: IfNotPresent

# Pull secrets for the operator's image. The agent's image is pulled with the imagePullSecrets of your app's pods.
imagePullSecrets: []

agent:
  # Image of the agent, which the operator adds to the app's pods. A CabloyCluster cannot choose another repository.
  image:
    repository: localhost/cabloy-agent
    # Default: the chart's appVersion. Existing agents get a new version with the next restart of their workload.
    tag: ""
    pullPolicy: IfNotPresent
  # CPU and memory of an agent, unless its CabloyCluster has agent.resources. If a quota or LimitRange requires a CPU
  # limit, add one here. Keep the requests, because an autoscaler for CPU needs them in each container.
  resources:
    requests:
      cpu: 10m
      memory: 16Mi
    limits:
      memory: 64Mi

# Number of operators. One works, and the others stand by.
replicas: 2

# Namespaces of your apps. They must exist. The operator then has a Role in each of them, and no rights elsewhere.
# Empty: all namespaces.
watchNamespaces: []

# Maximum number of resources that are reconciled at the same time. Those that wait for a slow request do not count.
concurrency: 8

log:
  # error, warn, info, debug, trace, or a filter such as "info,kube=debug".
  level: info
  # json or text
  format: json

# Additional arguments and environment variables of the operator.
extraArgs: []
extraEnv: []

crds:
  # Install and upgrade the CustomResourceDefinition with the chart.
  enabled: true
  # Keep it, and so all CabloyClusters, when the chart is uninstalled.
  keep: true

rbac:
  # Create the operator's roles and bindings.
  create: true
  # Add permissions for CabloyClusters to the built-in roles view, edit and admin.
  aggregate: true
  # Let the operator scale ReplicaSets and evict pods, to stop the pods that a new Deployment starts without the agent.
  scaleReplicaSets: true

serviceAccount:
  create: true
  # Default: the name of the objects. With create: false, "default".
  name: ""
  annotations: {}

resources:
  requests:
    cpu: 50m
    memory: 64Mi
  limits:
    memory: 256Mi

podAnnotations: {}
podLabels: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []
# Time in seconds for running reconciliations to finish.
terminationGracePeriodSeconds: 30

metrics:
  service:
    enabled: true
    port: 8080
    annotations: {}
  # Needs the Prometheus Operator, and metrics.service.
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  # Collects the metrics of the agents in watchNamespaces. Needs the Prometheus Operator.
  podMonitor:
    enabled: false
    # The alerts need an interval of at most 1m.
    interval: 30s
    # Labels by which your Prometheus selects PodMonitors.
    labels: {}
  # Alerts. They need the metrics of serviceMonitor and podMonitor.
  prometheusRule:
    enabled: false
    # Labels by which your Prometheus selects PrometheusRules.
    labels: {}
    # Additional labels of each alert, for the routes of Alertmanager.
    alertLabels: {}
    # Names of alerts to leave out.
    disabledAlerts: []
    # Address of docs/guides/troubleshooting.md. Each alert links to its section there. The guide is not published yet,
    # so the default is its path in the repository.
    runbookUrl: ""
  # A ConfigMap with the dashboard, for the sidecar of Grafana.
  dashboard:
    enabled: false
    # Default: the namespace of the release.
    namespace: ""
    # Additional labels. The ConfigMap has grafana_dashboard: "1", unless you write another value here.
    labels: {}
    annotations: {}

# A read-only dashboard for the team, with the apps in watchNamespaces.
dashboard:
  enabled: false
  # Secret in the namespace of the release, with the key that people enter. It is required.
  keySecretRef:
    name: ""
    key: key
  # Address under which people open it, such as https://ops.example.com/cabloy. Messages link to it, and its path is the
  # prefix of all pages. Default: the first host and path of the Ingress.
  url: ""
  # Show the app's log on the page of a run. Everybody with the key can then read it.
  logs: false
  # Time zone of the pages, such as Asia/Shanghai. A schedule with a cron expression keeps its own.
  timeZone: UTC
  image:
    # Default: image.repository, with cabloy-cli in place of cabloy-operator.
    repository: ""
    # Default: the chart's appVersion.
    tag: ""
    pullPolicy: IfNotPresent
  resources:
    requests:
      cpu: 10m
      memory: 32Mi
    limits:
      memory: 256Mi
  service:
    type: ClusterIP
    port: 80
    annotations: {}
  ingress:
    enabled: false
    className: ""
    annotations: {}
    # - host: ops.example.com
    #   paths: [{path: /cabloy, pathType: Prefix}]
    hosts: []
    tls: []

networkPolicy:
  # Allow incoming traffic to the metrics and health port only. Outgoing traffic is not limited, because a policy cannot
  # name the API server and all agents.
  enabled: false
  # Clients that may read the metrics, as NetworkPolicy peers. Empty: all.
  from: []
