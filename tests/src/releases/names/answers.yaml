# Answers of an API server and of the agents behind it, by path. Together they have each field and each value of an enum.
/version: {major: "1", minor: "33"}
/apis/cabloy.io/v1alpha1:
  groupVersion: cabloy.io/v1alpha1
  resources: [{kind: CabloyCluster, name: cabloyclusters, singularName: cabloycluster, namespaced: true, verbs: []}]
/apis/apps/v1/deployments: &none {metadata: {}, items: []}
/apis/authorization.k8s.io/v1/selfsubjectaccessreviews: {metadata: {}, spec: {}, status: {allowed: true}}

/apis/cabloy.io/v1alpha1/namespaces/shop/cabloyclusters/shop: &shop
  apiVersion: cabloy.io/v1alpha1
  kind: CabloyCluster
  metadata: {name: shop, namespace: shop, uid: shop}
  spec:
    <<: &least {app: {framework: cabloy4}, workloads: [{name: web}], redis: {host: redis}}
    calendars: [{name: office, holidays: ["2024-01-01"]}]
    schedules:
      - {<<: &daily {cron: 0 3 * * *, target: {http: {path: /}}}, name: done, description: Report, calendar: office}
      - {<<: *daily, name: failed, overlap: AllowAll}
      - {<<: *daily, name: paused, overlap: BufferAll}
      - {<<: *daily, name: disabled, overlap: BufferOne}
      - {<<: *daily, name: suspended, overlap: CancelOther, suspend: true}
      - {<<: *daily, name: new}
      - {<<: *daily, name: missed}
      - {<<: *daily, name: overdue}
      - {<<: *daily, name: running}
      - {<<: *daily, name: unknown}
  status:
    conditions:
      - &ready {type: Ready, status: "True", reason: Ready, message: text, lastTransitionTime: &past "2024-01-01T00:00:00Z"}
      - {<<: *ready, type: RedisHealthy, status: "False", reason: RedisConfiguration}
      - {<<: *ready, type: WorkloadsApplied, reason: UpdateAvailable}
    leader: {pod: a, token: 1, since: *past}
    roles: [{name: queue, configMap: shop-redis-queue, endpoints: ["redis:6379"]}]
    moves: [{role: queue, data: jobs, from: a, to: b, moved: 1, left: 1, secondsLeft: 1, message: text}]
    nativeSchedules:
      {rolling: true, queues: 1, schedules: 1, putBack: 1, lastPutBack: &putBack {queue: a, key: a, at: *past, next: *past}}
    startups: &startups
      - {name: a, state: Pending, attempt: 0}
      - {name: b, state: Running, attempt: 1, deadline: *past}
      - {name: c, state: Done, attempt: 1, revision: a}
      - {name: d, state: Failed, attempt: 1, message: text}
/apis/cabloy.io/v1alpha1/namespaces/shop/cabloyclusters: {metadata: {}, items: [*shop]}
/api/v1/namespaces/shop/pods: &pods
  metadata: {}
  items:
    - {metadata: {name: a}, status: {podIP: 127.0.0.1}}
    - {metadata: {name: b}, status: {podIP: 127.0.0.1}}
    - {metadata: {name: c}, status: {podIP: 127.0.0.1}}

/apis/cabloy.io/v1alpha1/namespaces/healthy/cabloyclusters:
  metadata: {}
  items: [{<<: *shop, metadata: {name: shop, namespace: healthy, uid: shop}, spec: *least, status: {conditions: [*ready]}}]
/api/v1/namespaces/healthy/pods: *none
/apis/cabloy.io/v1alpha1/namespaces/silent/cabloyclusters:
  {metadata: {}, items: [{<<: *shop, metadata: {name: shop, namespace: silent, uid: shop}, status: {}}]}
/api/v1/namespaces/silent/pods: *pods

/api/v1/namespaces/shop/pods/c:7070/proxy/status: &follower
  version: 1.0.0
  cluster: shop/shop
  pod: c
  ready: true
  draining: false
  revision: {hash: a}
  config: {hash: a, loadedAt: *past, error: text, roles: {}, secretsAt: *past}
  app: {healthy: false, message: text, failure: Down}
/api/v1/namespaces/shop/pods/b:7070/proxy/status: {<<: *follower, pod: b, app: {healthy: false, failure: NoAnswer}}
/api/v1/namespaces/shop/pods/a:7070/proxy/status:
  <<: *follower
  pod: a
  app: {healthy: false, failure: BadAnswer}
  problems:
    - &problem {reason: Unreachable, message: text, path: a}
    - {reason: RoleUnreachable, message: "text. Write redis: {}", path: a}
    - {<<: *problem, reason: RedisTestFailed}
  receivers: [{name: a, type: Webhook, deliveredAt: *past, error: text}]
  election:
    standing: true
    leading: true
    token: 1
    since: *past
    leader: a
    masters: &masters [{address: a, reachable: false, problem: *problem}]
    next: {epoch: 1, masters: *masters, stuck: true}
  schedules:
    - &done
      name: done
      created: *past
      next: "2999-01-01T00:00:00Z"
      lastSuccess: *past
      handledUntil: *past
      done: 1
      failed: 0
      skipped: 0
      missed: 0
      results:
        - &result {tick: *past, trigger: a, backfill: a, verdict: Done, reason: a, message: text, attempts: 1, at: *past, pod: a}
    - {<<: *done, name: failed, results: [{<<: *result, verdict: Failed}, {<<: *result, verdict: Unknown}]}
    - {<<: *done, name: paused, paused: true}
    - {<<: *done, name: disabled, disabled: true}
    - {<<: *done, name: missed, missedTicks: [{last: *past, ticks: 1, done: 1, failed: 0}]}
    - {<<: *done, name: overdue, delayed: {due: *past, cause: text}}
    - {<<: *done, name: unknown, next: null}
    - <<: *done
      name: running
      running: *past
      retry: text
      runs: [{tick: *past, trigger: a, backfill: a, attempt: 1, start: "2999-01-01T00:00:00Z", deadline: *past, pod: a}]
  removedRuns: [{schedule: a, result: *result}]
  startups: *startups
  awaits: [{pod: a, uid: a, since: *past}]
  countedQueues: 1
  redisServers: [{server: a, edits: [{reason: RoleUnreachable, advice: text, edit: "redis: {}"}]}]
  guard: {rolling: true, queues: 1, schedules: 1, putBack: 1, last: [*putBack]}
  moves: [{id: 1, role: queue, done: false, moved: 1, left: 1, error: text, details: {secondsLeft: 1, awaited: a, warning: text}}]
/api/v1/namespaces/shop/pods/a:7070/proxy/queues:
  backlog: 1
  problem: text
  queues: [{name: a, tenant: a, oldestSeconds: 1, lastFailure: {at: *past, message: text}, stuck: [a]}]
/api/v1/namespaces/shop/pods/a:7070/proxy/history/done:
  problem: text
  rows:
    - &row {result: Done, end: *past, attempts: 1, start: *past, durationMs: 1, pod: a, output: text}
    - {<<: *row, result: Failed, trigger: a, reason: a, message: text}
    - {<<: *row, result: Cancelled, backfill: a, shard: 0of2}
    - {<<: *row, result: Missed, tick: *past, ticks: 2}
    - {<<: *row, result: Unknown, revision: a}
