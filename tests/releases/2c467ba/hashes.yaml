apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: plain}
spec:
  app: {framework: cabloy4}
  workloads: [{name: plain}]
  redis: {host: redis}
  startups: [{name: migrate, target: {http: {path: /migrate}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: plain}
spec:
  selector: {matchLabels: {app: plain}}
  template:
    metadata: {labels: {app: plain}}
    spec: {containers: [{name: app, image: "shop:1"}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: full, annotations: {cabloy.io/rerun: again/once}}
spec:
  app:
    name: shop
    framework: cabloy4
    port: 7002
    headers: [{name: X-Token, valueFrom: {secretKeyRef: {name: tokens, key: app}}}]
    configFrom: [{secretRef: {name: database}}, {secretRef: {name: mail}}]
    configMerge: false
    tenants: [acme]
    drain: {pause: 8s}
  workloads:
    - {name: full-web, container: app, nodeOptions: --max-old-space-size=512}
    - {name: full-worker, elect: false}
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
      broadcast: {host: redis-bus, port: 6379, db: 0, username: shop, passwordSecretRef: {name: redis-bus, key: password}}
      cache: {connection: cache}
      io: {connection: cache, db: 4, keyPrefix: "io_shop:"}
      auth: {connection: sessions, move: Copy}
  nativeSchedules: Guard
  agent: {resources: {requests: {cpu: 20m, memory: 32Mi}, limits: {cpu: "1", memory: 128Mi}}}
  notifications: {secretRef: {name: notify}, environment: prod, receivers: [{name: ops, type: Slack, mentions: [U012AB3CD]}]}
  schedules:
    - name: nightly
      cron: 0 3 * * *
      tenants: All
      onInterrupt: Retry
      takesOver: shop-report.nightly
      target: {bean: {module: shop-report, name: schedule.nightly}}
  startups:
    - name: http
      run: OncePerRevision
      gate: Ready
      timeout: 90m
      retry: {limit: 3, initialDelay: 1500ms, factor: 1.5, maxDelay: 60s}
      target:
        http:
          path: "/migrate?to=最新"
          method: PUT
          idempotent: true
          body: {z: [1, 2.5, true], a: {text: 商店}}
          headers:
            - {name: Host, value: shop.example.com}
            - {name: Authorization, valueFrom: {secretKeyRef: {name: jobs, key: token}}}
    - {name: bean, after: [http], gate: None, target: {bean: {module: shop-report, name: startup.migrate, data: {a: 1}}}}
    - {name: pinned, revision: v42, target: {http: {path: /pinned}}}
    - {name: again, target: {http: {path: /again}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: full-web}
spec:
  selector: {matchLabels: {app: full-web}}
  template:
    metadata: {labels: {app: full-web}}
    spec: {containers: [{name: proxy, image: "proxy:1"}, {name: app, image: "shop:1"}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: full-worker}
spec:
  selector: {matchLabels: {app: full-worker}}
  template:
    metadata: {labels: {app: full-worker}}
    spec:
      securityContext: {runAsUser: 0}
      containers: [{name: worker, image: "shop:2", lifecycle: {preStop: {exec: {command: [sleep, "3"]}}}}]
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: vona}
spec:
  app: {framework: vona, configMerge: true}
  workloads: [{name: vona}]
  redis: {host: redis, port: 6380, db: 3, passwordSecretRef: {name: redis, key: password}, tls: {}}
  nativeSchedules: Ignore
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: vona}
spec:
  selector: {matchLabels: {app: vona}}
  template:
    metadata: {labels: {app: vona}}
    spec: {terminationGracePeriodSeconds: 4, containers: [{name: app, image: "shop:1"}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: no-agent}
spec:
  app: {framework: cabloy4}
  workloads: [{name: no-agent}]
  redis: {connections: {default: {secretRef: {name: redis, keys: {url: url}}}}}
  agent: {enabled: false}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: no-agent}
spec:
  selector: {matchLabels: {app: no-agent}}
  template:
    metadata: {labels: {app: no-agent}}
    spec: {containers: [{name: app, image: "shop:1"}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: former}
spec:
  app: {name: shop, generation: v4, instances: [acme]}
  workloads: [{name: former}]
  redis: {connections: {default: {host: redis, db: 2}}, roles: {cache: {host: other}}}
  startups: [{name: migrate, scope: Cluster, target: {http: {path: /migrate, remembersRuns: true}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: former}
spec:
  selector: {matchLabels: {app: former}}
  template:
    metadata: {labels: {app: former}}
    spec: {containers: [{name: app, image: "shop:1"}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: shared}
spec:
  app: {framework: cabloy4, optionalStartups: ["shop-mail:connect"], sharedWith: [prod/shop-workers]}
  workloads: [{name: shared}]
  redis: {host: redis}
  startups: [{name: migrate, target: {http: {path: /migrate}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shared}
spec:
  selector: {matchLabels: {app: shared}}
  template:
    metadata: {labels: {app: shared}}
    spec: {containers: [{name: app, image: "shop:1"}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: commands}
spec:
  app: {framework: generic}
  workloads: [{name: commands-web}, {name: commands-worker, elect: false}]
  redis: {host: redis}
  schedules: [{name: report, cron: 0 3 * * *, target: {command: [npm, run, report]}}]
  startups:
    - {name: migrate, timeout: 2m, target: {command: [npx, knex, "migrate:latest"]}}
    - {name: index, after: [migrate], gate: None, retry: {limit: 0}, target: {command: [sh, -c, "node index.js 商店"]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: commands-web}
spec:
  selector: {matchLabels: {app: commands-web}}
  template:
    metadata: {labels: {app: commands-web}}
    spec:
      containers: [{name: app, image: "shop:1", startupProbe: {tcpSocket: {port: 3000}, failureThreshold: 30}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: commands-worker}
spec:
  selector: {matchLabels: {app: commands-worker}}
  template:
    metadata: {labels: {app: commands-worker}}
    spec: {containers: [{name: app, image: "shop:2", livenessProbe: {tcpSocket: {port: 3000}}}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: after-boot}
spec:
  app: {framework: cabloy4}
  workloads: [{name: after-boot}]
  redis: {host: redis}
  startups: [{name: index, afterBoot: true, target: {command: [node, scripts/build-index.js]}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: after-boot}
spec:
  selector: {matchLabels: {app: after-boot}}
  template:
    metadata: {labels: {app: after-boot}}
    spec: {containers: [{name: app, image: "shop:1"}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: node-options}
spec:
  app: {framework: generic}
  workloads: [{name: node-options, nodeOptions: --max-old-space-size=512}]
  redis: {host: redis}
  startups: [{name: migrate, target: {command: [npx, knex, "migrate:latest"]}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: node-options}
spec:
  selector: {matchLabels: {app: node-options}}
  template:
    metadata: {labels: {app: node-options}}
    spec: {containers: [{name: app, image: "shop:1"}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: sentinels}
spec:
  app: {framework: vona, configMerge: true}
  workloads: [{name: sentinels}]
  redis: {connections: {default: {sentinel: {masterName: main, nodes: [{host: sentinel}]}}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: sentinels}
spec:
  selector: {matchLabels: {app: sentinels}}
  template:
    metadata: {labels: {app: sentinels}}
    spec: {containers: [{name: app, image: "shop:1"}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: short-secret}
spec:
  app: {framework: cabloy4}
  workloads: [{name: short-secret}]
  redis: {secretRef: {name: redis, keys: {url: url}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: short-secret}
spec:
  selector: {matchLabels: {app: short-secret}}
  template:
    metadata: {labels: {app: short-secret}}
    spec: {containers: [{name: app, image: "shop:1"}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: latest}
spec:
  app: {framework: cabloy4}
  workloads: [{name: latest}]
  redis: {host: redis}
  startups: [{name: migrate, target: {http: {path: /migrate}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: latest}
spec:
  selector: {matchLabels: {app: latest}}
  template:
    metadata: {labels: {app: latest}}
    spec: {containers: [{name: app, image: "shop:latest"}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: vona-roles}
spec:
  app: {framework: vona}
  workloads: [{name: vona-roles}]
  redis: {host: redis, roles: {queue: {db: 3}, cache: {move: None}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: vona-roles}
spec:
  selector: {matchLabels: {app: vona-roles}}
  template:
    metadata: {labels: {app: vona-roles}}
    spec: {containers: [{name: app, image: "shop:1"}]}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: database-copy}
spec:
  app: {framework: generic}
  workloads: [{name: database-copy}]
  redis: {host: redis, roles: {session: {move: Copy}, carts: {db: 2, move: Copy}}}
  queues: {prefix: bull}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: database-copy}
spec:
  selector: {matchLabels: {app: database-copy}}
  template:
    metadata: {labels: {app: database-copy}}
    spec: {containers: [{name: app, image: "shop:1"}]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: node-flags}
data: {NODE_OPTIONS: --enable-source-maps}
---
apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {name: containers}
spec:
  app: {framework: generic}
  workloads: [{name: containers, container: app, nodeOptions: --max-old-space-size=512}]
  redis: {host: redis}
  startups: [{name: migrate, target: {command: [npx, knex, "migrate:latest"]}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: containers}
spec:
  selector: {matchLabels: {app: containers}}
  template:
    metadata: {labels: {app: containers}}
    spec:
      containers:
        - name: app
          image: "shop:1"
          envFrom: [{configMapRef: {name: node-flags}}]
          securityContext: {seccompProfile: {type: Localhost, localhostProfile: shop.json}}
        - {name: worker, image: "shop:1", envFrom: [{configMapRef: {name: node-flags}}]}
        - {name: mailer, image: "shop:1", livenessProbe: {tcpSocket: {port: 3001}}}
        - {name: proxy, image: "proxy:1"}
