# Every field that this version supports, with a typical value. Copy what you need: only `app.framework`,
# `workloads[].name` and one Redis server are required. `kubectl explain cabloycluster.spec --recursive` describes them.
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata:
  name: shop
spec:
  app:
    name: shop                             # "name" in package.json; default: metadata.name
    framework: cabloy4
    port: 7002
    healthPath: /healthz                   # a route of your own; without it the agent calls CabloyJS' echo route
    beanPath: /api/cabloy/agent/run
    headers: [{name: Host, value: shop.example.com}]
    configFrom: [{secretRef: {name: shop-config}}]
    configMerge: false                     # true: for Vona only
    warmUp: true
    tenants: [acme]
    drain: {pause: 5s}
  workloads:
    - {kind: Deployment, name: shop-web, container: app, elect: true, nodeOptions: "--max-old-space-size=512"}
    - {kind: StatefulSet, name: shop-worker, elect: false}
  redis:
    connections:
      default: {host: redis-main, port: 6379, db: 0, username: shop, passwordSecretRef: {name: redis-main, key: password}}
      cache:
        host: redis-cache
        tls: {caSecretRef: {name: redis-ca, key: ca.crt}, certSecretRef: {name: shop-client}, serverName: redis-cache}
      sessions:
        sentinel:
          masterName: mymaster
          nodes: [{host: sentinel-0, port: 26379}, {host: sentinel-1}, {host: sentinel-2}]
          passwordSecretRef: {name: redis-sessions, key: sentinel}
        tls: {}
        secretRef: {name: redis-sessions, keys: {password: password, ca: ca.crt, cert: tls.crt, key: tls.key}}
      lock-a: {host: redis-lock-a}
      lock-b: {host: redis-lock-b}
      lock-c: {host: redis-lock-c}
    roles:
      redlock: {connections: [lock-a, lock-b, lock-c]}
      limiter: {db: 2}
      queue: {db: 1}
      # A role with a host inherits nothing from the connections.
      broadcast: {host: redis-bus, port: 6379, db: 0, username: shop, passwordSecretRef: {name: redis-bus, key: password}}
      cache: {connection: cache}
      io: {connection: cache, db: 4, keyPrefix: "io_shop:"}
      auth: {connection: sessions, move: Copy}
  nativeSchedules: Guard
  nativeScheduleHistory: {completed: 100, failed: 100}
  agent:
    enabled: true
    update: WithRollout
    resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 64Mi}}
    maxConcurrentCalls: 50
    election: {ttl: 10s}
    watchRedis: true
    tracing: {endpoint: "http://otel-collector.observability:4318", sampleRatio: 0.1}
  calendars:
    - name: china
      holidays: [2026-10-01/2026-10-07]
      workdays: [2026-09-20, 2026-10-10]
  schedules:
    - name: nightly-report
      description: Sales of yesterday
      cron: "0 3 * * *"
      timeZone: Asia/Shanghai
      calendar: china
      overlap: Skip
      catchUp: {window: 1h, policy: Latest}
      jitter: 5s
      timeout: 5m
      onTimeout: Fail
      onInterrupt: Retry
      retry: {limit: 3, initialDelay: 1s, factor: 2, maxDelay: 1m}
      suspend: false
      pauseOnFailure: false
      tenants: All                         # native schedules run for every tenant
      takesOver: shop-report.nightly
      target: {bean: {module: shop-report, name: schedule.nightly, data: {limit: 10}}}
    - name: sync
      every: 30s
      # idempotent: only if client/ guards the route
      target: {http: {path: /api/shop/report/sync, method: POST, body: {full: true}, idempotent: true}}
    - name: enqueue
      cron: "@hourly"
      target:
        queue:
          module: shop-report
          queueName: report
          queueNameSub: hourly
          jobName: report
          subdomain: ""
          data: {}
          jobOptions: {attempts: 3, backoff: {type: fixed, delay: 5s}, removeOnComplete: true, removeOnFail: false}
    - name: refresh
      cron: "*/10 * * * * *"
      target: {broadcast: {module: shop-report, broadcastName: refresh, subdomain: "", data: {shelf: 7}}}
  startups:
    - name: migrate
      run: OncePerRevision
      revision: v42                        # runs again when this changes; leave it out to run once for each image
      afterBoot: true                      # a command then runs after the app has started; a route always does
      gate: Ready
      timeout: 10m
      retry: {limit: 5}
      target: {http: {path: /api/shop/version/migrate}}
    - name: warm-cache
      run: OncePerPod
      after: [migrate]
      gate: None
      target:
        http:
          path: /api/shop/cache/warm
          method: GET
          headers: [{name: Authorization, valueFrom: {secretKeyRef: {name: shop-jobs, key: authorization}}}]
  queues: {watch: true, history: {completed: 1000, failed: 1000}}      # prefix: only for framework generic
  history: {runs: 200, maxAge: 720h, output: true}
  notifications:
    secretRef: {name: shop-notify}         # keys ops.url, ops.secret, finance.url, watchdog.url
    language: zh
    environment: production
    receivers:
      - {name: ops, type: DingTalk, mentions: ["13800138000"]}
      - {name: finance, type: Feishu, schedules: [nightly-report], details: true}
      - {name: watchdog, type: Heartbeat}
  rollout: {onRedisChange: Restart}
  # Without this line, a deletion leaves the Redis settings that the app needs.
  deletionPolicy: Withdraw
