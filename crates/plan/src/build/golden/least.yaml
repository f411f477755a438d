---
apiVersion: v1
data:
  client.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  db: '0'
  host: redis
  port: '6379'
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: cabloy-operator
    cabloy.io/cluster: mall
  name: mall-redis-auth
  namespace: prod
---
apiVersion: v1
data:
  client.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  db: '0'
  host: redis
  port: '6379'
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: cabloy-operator
    cabloy.io/cluster: mall
  name: mall-redis-broadcast
  namespace: prod
---
apiVersion: v1
data:
  client.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  db: '0'
  host: redis
  port: '6379'
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: cabloy-operator
    cabloy.io/cluster: mall
  name: mall-redis-cache
  namespace: prod
---
apiVersion: v1
data:
  client.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  db: '0'
  host: redis
  port: '6379'
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: cabloy-operator
    cabloy.io/cluster: mall
  name: mall-redis-io
  namespace: prod
---
apiVersion: v1
data:
  client.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  db: '0'
  host: redis
  port: '6379'
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: cabloy-operator
    cabloy.io/cluster: mall
  name: mall-redis-limiter
  namespace: prod
---
apiVersion: v1
data:
  client.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  db: '0'
  host: redis
  port: '6379'
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: cabloy-operator
    cabloy.io/cluster: mall
  name: mall-redis-queue
  namespace: prod
---
apiVersion: v1
data:
  client.json: |
    [
      {
        "host": "redis",
        "port": 6379,
        "db": 0
      }
    ]
  masters: redis:6379
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/managed-by: cabloy-operator
    cabloy.io/cluster: mall
  name: mall-redis-redlock
  namespace: prod
---
apiVersion: v1
data:
  agent.json: |
    {
      "format": 2,
      "cluster": "prod/mall",
      "installation": {
        "id": "4d975977",
        "keyspaces": [
          {
            "role": "auth",
            "prefix": "auth_shop:"
          },
          {
            "role": "cache",
            "prefix": "cache_shop:"
          },
          {
            "role": "io",
            "prefix": "io_shop:"
          },
          {
            "role": "queue",
            "prefix": "bull_shop:queue:"
          },
          {
            "role": "redlock",
            "prefix": "cabloy:{prod/mall}:"
          }
        ]
      },
      "resource": {
        "uid": "uid-of-mall",
        "since": "1970-01-01T00:00:00Z"
      },
      "app": {
        "name": "shop",
        "framework": "cabloy4",
        "port": 7002,
        "health": {
          "http": {
            "method": "POST",
            "path": "/api/a/base/auth/echo"
          }
        }
      },
      "election": {
        "ttlMs": 2500,
        "sets": [
          {
            "epoch": 0,
            "masters": [
              {
                "host": "redis",
                "port": 6379,
                "db": 0
              }
            ]
          }
        ]
      },
      "schedules": [],
      "startups": [
        {
          "name": "warm-up",
          "run": "OncePerPod",
          "after": [],
          "gate": "Ready",
          "timeoutMs": 300000,
          "retry": {
            "limit": 4294967295,
            "initialDelayMs": 1000,
            "factor": 2.0,
            "maxDelayMs": 30000
          },
          "target": {
            "warmUp": {
              "tenants": [
                ""
              ]
            }
          }
        }
      ],
      "guard": {
        "role": "queue",
        "prefix": "bull_shop:queue",
        "queue": "||a-base||schedule",
        "startups": {
          "role": "cache",
          "keys": "cache_shop:*:a-base:startupDebounce:*"
        }
      },
      "queues": {
        "role": "queue",
        "prefix": "bull_shop:queue",
        "optional": true
      },
      "redisLoad": {
        "prefixes": {
          "auth": [
            "auth_shop:"
          ],
          "broadcast": [
            "broadcast_shop:"
          ],
          "cache": [
            "cache_shop:"
          ],
          "io": [
            "io_shop:"
          ],
          "limiter": [
            "limiter_shop:",
            "b_",
            "rate-limit:"
          ],
          "queue": [
            "bull_shop:"
          ],
          "redlock": [
            "redlock_shop:",
            "cabloy:"
          ]
        }
      },
      "revisions": {
        "new": {
          "port": 7002,
          "startups": {}
        },
        "old": {
          "outdated": true,
          "port": 7002,
          "startups": {}
        }
      },
      "unprobedPorts": {
        "web": {
          "declared": false
        }
      }
    }
  leader.json: |
    {
      "format": 2,
      "floor": {
        "token": 0,
        "startups": {},
        "configVersion": 1
      }
    }
kind: ConfigMap
metadata:
  annotations:
    reloader.stakater.com/ignore: 'true'
  labels:
    app.kubernetes.io/managed-by: cabloy-operator
    cabloy.io/cluster: mall
  name: mall-agent
  namespace: prod
---
apiVersion: v1
data:
  adoption.cjs: |
    the preload script
  agent.cjs: |
    the preload script
  auth.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  blocking-read.cjs: |
    the preload script
  boot-files.cjs: |
    the preload script
  boot.json: |
    {
      "format": 2,
      "app": "shop",
      "framework": "cabloy4",
      "roles": [
        "auth",
        "broadcast",
        "cache",
        "io",
        "limiter",
        "queue",
        "redlock"
      ],
      "configFrom": [],
      "guardsStartups": true,
      "adoption": {},
      "defaultRole": "auth",
      "borrowing": {
        "leaderFile": "/etc/cabloy/config/leader.json",
        "secrets": {},
        "clients": {
          "auth": {
            "role": "auth",
            "location": {
              "server": "redis:6379/0",
              "id": "8e739ca97849",
              "client": {
                "host": "redis",
                "port": 6379,
                "db": 0
              }
            },
            "prefix": "auth_shop:"
          },
          "broadcast": {
            "role": "broadcast",
            "location": {
              "server": "redis:6379/0",
              "id": "8e739ca97849",
              "client": {
                "host": "redis",
                "port": 6379,
                "db": 0
              }
            }
          },
          "cache": {
            "role": "cache",
            "location": {
              "server": "redis:6379/0",
              "id": "8e739ca97849",
              "client": {
                "host": "redis",
                "port": 6379,
                "db": 0
              }
            },
            "prefix": "cache_shop:"
          },
          "default": {
            "role": "default",
            "location": {
              "server": "redis:6379/0",
              "id": "8e739ca97849",
              "client": {
                "host": "redis",
                "port": 6379,
                "db": 0
              }
            }
          },
          "io": {
            "role": "io",
            "location": {
              "server": "redis:6379/0",
              "id": "8e739ca97849",
              "client": {
                "host": "redis",
                "port": 6379,
                "db": 0
              }
            },
            "prefix": "io_shop:"
          },
          "limiter": {
            "role": "limiter",
            "location": {
              "server": "redis:6379/0",
              "id": "8e739ca97849",
              "client": {
                "host": "redis",
                "port": 6379,
                "db": 0
              }
            }
          },
          "redlock": {
            "role": "redlock",
            "location": {
              "server": "redis:6379/0",
              "id": "8e739ca97849",
              "client": {
                "host": "redis",
                "port": 6379,
                "db": 0
              }
            },
            "prefix": "redlock_shop:"
          }
        }
      }
    }
  borrow.cjs: |
    the preload script
  broadcast.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  bullmq.cjs: |
    the preload script
  cabloy4-clients.cjs: |
    the preload script
  cabloy4-config.cjs: |
    the preload script
  cabloy4.cjs: |
    the preload script
  cache.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  clients.cjs: |
    the preload script
  compare-servers.cjs: |
    the preload script
  connect-gate.cjs: |
    the preload script
  debounce.cjs: |
    the preload script
  drain.cjs: |
    the preload script
  hooks.cjs: |
    the preload script
  injected-fields: |
    the fields of the pod template
  io.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  leader-file.cjs: |
    the preload script
  limiter.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  master-timeout.cjs: |
    the preload script
  member.cjs: |
    the preload script
  migrations.cjs: |
    the preload script
  old-connection.cjs: |
    the preload script
  own-jobs.cjs: |
    the preload script
  own-places.cjs: |
    the preload script
  preload.cjs: |
    the preload script
  private-names.cjs: |
    the preload script
  queue.json: |
    {
      "host": "redis",
      "port": 6379,
      "db": 0
    }
  redis-commands.cjs: |
    the preload script
  redis-options.cjs: |
    the preload script
  redlock.json: |
    [
      {
        "host": "redis",
        "port": 6379,
        "db": 0
      }
    ]
  report.lua: |
    the preload script
  running-startups.cjs: |
    the preload script
  schedule-rules.cjs: |
    the preload script
  schedule-store.cjs: |
    the preload script
  schedules.cjs: |
    the preload script
  side-by-side.cjs: |
    the preload script
  startups.cjs: |
    the preload script
  stop-signals.cjs: |
    the preload script
  switchover.cjs: |
    the preload script
  tick-claims.cjs: |
    the preload script
  twin.cjs: |
    the preload script
  vona-app.cjs: |
    the preload script
  vona-clients.cjs: |
    the preload script
  vona-config.cjs: |
    the preload script
  vona.cjs: |
    the preload script
  workers.cjs: |
    the preload script
immutable: true
kind: ConfigMap
metadata:
  annotations:
    cabloy.io/container-inputs: fe4c07f571
    cabloy.io/redis-inputs: fa1b1bede1
    cabloy.io/workload-inputs: b6d9f3918d
  labels:
    app.kubernetes.io/managed-by: cabloy-operator
    cabloy.io/cluster: mall
  name: mall-boot-HASH
  namespace: prod
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    cabloy.io/cluster: mall
  labels:
    cabloy.io/claimed-by: uid-of-mall
  name: web
  namespace: prod
  resourceVersion: '1'
  uid: uid-of-web
spec:
  template:
    metadata:
      annotations:
        cabloy.io/boot: mall-boot-HASH
      labels:
        cabloy.io/cluster: mall
    spec:
      containers:
      - env:
        - name: CABLOY_BOOT_DIR
          value: /etc/cabloy/boot
        - name: CABLOY_REPLACED_NODE_OPTIONS
          value: $(NODE_OPTIONS)
        - name: NODE_OPTIONS
          value: --require /etc/cabloy/boot/preload.cjs
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        name: app
        volumeMounts:
        - mountPath: /etc/cabloy/boot
          name: cabloy-boot
          readOnly: true
        - mountPath: /etc/cabloy/signing
          name: cabloy-signing
          readOnly: true
        - mountPath: /etc/cabloy/state
          name: cabloy-state
          readOnly: true
        - mountPath: /etc/cabloy/config
          name: cabloy-config
          readOnly: true
      initContainers:
      - args:
        - run
        env:
        - name: CABLOY_CONFIG_DIR
          value: /etc/cabloy/config
        - name: CABLOY_POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: CABLOY_POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: CABLOY_POD_UID
          valueFrom:
            fieldRef:
              fieldPath: metadata.uid
        - name: CABLOY_NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: CABLOY_POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: CABLOY_POD_HASH
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['pod-template-hash']
        - name: CABLOY_ELECT
          value: 'true'
        - name: CABLOY_WORKLOAD
          value: web
        - name: CABLOY_STATE_DIR
          value: /etc/cabloy/state
        - name: CABLOY_SIGNING_KEY_FILE
          value: /etc/cabloy/signing/key
        - name: CABLOY_ROLLOUT_HASH
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['rollouts-pod-template-hash']
        image: repo/agent:1.0.0
        imagePullPolicy: IfNotPresent
        lifecycle:
          preStop:
            exec:
              command:
              - /cabloy-agent
              - drain
        livenessProbe:
          httpGet:
            path: /healthz
            port: cabloy-agent
          periodSeconds: 10
          timeoutSeconds: 3
        name: cabloy-agent
        ports:
        - containerPort: 7070
          name: cabloy-agent
          protocol: TCP
        readinessProbe:
          httpGet:
            path: /readyz
            port: cabloy-agent
          periodSeconds: 1
          timeoutSeconds: 3
        resources:
          limits:
            memory: 64Mi
          requests:
            cpu: 10m
            memory: 16Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/cabloy/config
          name: cabloy-config
          readOnly: true
        - mountPath: /var/run/secrets/kubernetes.io/serviceaccount
          name: cabloy-config
          readOnly: true
        - mountPath: /etc/cabloy/state
          name: cabloy-state
        - mountPath: /etc/cabloy/signing
          name: cabloy-signing
          readOnly: true
        - mountPath: /etc/cabloy/boot
          name: cabloy-boot
          readOnly: true
      volumes:
      - configMap:
          name: mall-boot-HASH
        name: cabloy-boot
      - name: cabloy-signing
        secret:
          items:
          - key: key
            path: key
          optional: true
          secretName: mall-signing
      - emptyDir:
          medium: Memory
          sizeLimit: 1Mi
        name: cabloy-state
      - name: cabloy-config
        projected:
          sources:
          - configMap:
              items:
              - key: agent.json
                path: agent.json
              - key: leader.json
                path: leader.json
              name: mall-agent
              optional: true
          - configMap:
              items:
              - key: client.json
                path: redis/auth/client.json
              name: mall-redis-auth
              optional: true
          - configMap:
              items:
              - key: client.json
                path: redis/broadcast/client.json
              name: mall-redis-broadcast
              optional: true
          - configMap:
              items:
              - key: client.json
                path: redis/cache/client.json
              name: mall-redis-cache
              optional: true
          - configMap:
              items:
              - key: client.json
                path: redis/io/client.json
              name: mall-redis-io
              optional: true
          - configMap:
              items:
              - key: client.json
                path: redis/limiter/client.json
              name: mall-redis-limiter
              optional: true
          - configMap:
              items:
              - key: client.json
                path: redis/queue/client.json
              name: mall-redis-queue
              optional: true
          - configMap:
              items:
              - key: client.json
                path: redis/redlock/client.json
              name: mall-redis-redlock
              optional: true
