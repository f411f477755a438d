---
apiVersion: v1
data:
  client.json: |
    {
      "host": "redis-main",
      "port": 6379,
      "db": 0,
      "username": "shop",
      "password": {
        "$file": "/etc/cabloy/secrets/default/password"
      }
    }
  db: '0'
  host: redis-main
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
      "host": "redis-bus",
      "port": 6379,
      "db": 0,
      "password": {
        "$file": "/etc/cabloy/secrets/role.broadcast/password"
      }
    }
  db: '0'
  host: redis-bus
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
      "host": "redis-main",
      "port": 6379,
      "db": 0,
      "username": "shop",
      "password": {
        "$file": "/etc/cabloy/secrets/default/password"
      }
    }
  db: '0'
  host: redis-main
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
      "host": "redis-main",
      "port": 6379,
      "db": 4,
      "username": "shop",
      "password": {
        "$file": "/etc/cabloy/secrets/default/password"
      },
      "keyPrefix": "io_shop:"
    }
  db: '4'
  host: redis-main
  keyPrefix: 'io_shop:'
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
      "host": "redis-main",
      "port": 6379,
      "db": 2,
      "username": "shop",
      "password": {
        "$file": "/etc/cabloy/secrets/default/password"
      }
    }
  db: '2'
  host: redis-main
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
      "host": "redis-main",
      "port": 6379,
      "db": 0,
      "username": "shop",
      "password": {
        "$file": "/etc/cabloy/secrets/default/password"
      }
    }
  db: '0'
  host: redis-main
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
        "host": "lock-a",
        "port": 6379,
        "db": 0
      },
      {
        "host": "lock-b",
        "port": 6379,
        "db": 0,
        "password": {
          "$file": "/etc/cabloy/secrets/lock-b/password"
        }
      },
      {
        "host": "lock-c",
        "port": 6379,
        "db": 0
      }
    ]
  masters: lock-a:6379,lock-b:6379,lock-c:6379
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
        "port": 7100,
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
                "host": "lock-a",
                "port": 6379,
                "db": 0
              },
              {
                "host": "lock-b",
                "port": 6379,
                "db": 0,
                "password": {
                  "$file": "/etc/cabloy/secrets/lock-b/password"
                }
              },
              {
                "host": "lock-c",
                "port": 6379,
                "db": 0
              }
            ]
          }
        ]
      },
      "tracing": {
        "endpoint": "http://otel-collector.observability:4318",
        "sampleRatio": 0.25
      },
      "schedules": [
        {
          "name": "nightly-report",
          "cron": "0 3 * * *",
          "timeZone": "Asia/Shanghai",
          "overlap": "Skip",
          "jitterMs": 5000,
          "timeoutMs": 600000,
          "onTimeout": "Fail",
          "retry": {
            "limit": 3,
            "initialDelayMs": 1000,
            "factor": 2.0,
            "maxDelayMs": 60000
          },
          "suspend": false,
          "runsLatest": true,
          "target": {
            "http": {
              "path": "/api/shop/report/nightly",
              "method": "POST",
              "body": {"full":true},
              "idempotent": true
            }
          }
        },
        {
          "name": "render",
          "everyMs": 3600000,
          "timeZone": "UTC",
          "overlap": "Skip",
          "jitterMs": 0,
          "timeoutMs": 300000,
          "onTimeout": "Fail",
          "retry": {
            "limit": 0,
            "initialDelayMs": 1000,
            "factor": 2.0,
            "maxDelayMs": 60000
          },
          "suspend": false,
          "runsLatest": true,
          "target": {
            "queue": {
              "role": "queue",
              "prefix": "bull_shop:queue",
              "queue": "-||shop-report||render",
              "module": "shop-report",
              "queueName": "render",
              "queueNameSub": "pdf",
              "jobName": "hourly",
              "subdomain": "",
              "data": {"pages":2},
              "options": {
                "attempts": 3,
                "backoff": {
                  "type": "fixed",
                  "delay": 5000
                },
                "removeOnComplete": true
              }
            }
          }
        },
        {
          "name": "refresh",
          "everyMs": 30000,
          "timeZone": "UTC",
          "overlap": "Skip",
          "jitterMs": 0,
          "timeoutMs": 300000,
          "onTimeout": "Fail",
          "retry": {
            "limit": 0,
            "initialDelayMs": 1000,
            "factor": 2.0,
            "maxDelayMs": 60000
          },
          "suspend": false,
          "runsLatest": true,
          "target": {
            "broadcast": {
              "role": "broadcast",
              "channel": "broadcast_shop:",
              "module": "shop-report",
              "broadcastName": "refresh",
              "subdomain": "t1"
            }
          }
        },
        {
          "name": "sync",
          "everyMs": 60000,
          "timeZone": "UTC",
          "overlap": "Skip",
          "jitterMs": 0,
          "timeoutMs": 300000,
          "onTimeout": "Fail",
          "retry": {
            "limit": 0,
            "initialDelayMs": 1000,
            "factor": 2.0,
            "maxDelayMs": 60000
          },
          "suspend": false,
          "runsLatest": true,
          "takesOver": "shop-report.sync",
          "target": {
            "bean": {
              "path": "/api/cabloy/agent/run",
              "module": "shop-report",
              "name": "schedule.sync",
              "data": {"limit":10},
              "tenants": [
                "",
                "north"
              ]
            }
          }
        }
      ],
      "startups": [
        {
          "name": "migrate",
          "run": "OncePerRevision",
          "after": [],
          "gate": "Ready",
          "timeoutMs": 600000,
          "defaultTimeoutMs": 86400000,
          "blockKey": "4d975977",
          "retry": {
            "limit": 5,
            "initialDelayMs": 1000,
            "factor": 2.0,
            "maxDelayMs": 60000
          },
          "hasDefaultRetry": true,
          "target": {
            "http": {
              "path": "/api/shop/migrate",
              "method": "POST"
            }
          }
        },
        {
          "name": "warm",
          "run": "OncePerPod",
          "after": [
            "migrate"
          ],
          "gate": "None",
          "timeoutMs": 600000,
          "retry": {
            "limit": 5,
            "initialDelayMs": 1000,
            "factor": 2.0,
            "maxDelayMs": 60000
          },
          "hasDefaultRetry": true,
          "target": {
            "http": {
              "path": "/",
              "method": "GET"
            }
          }
        },
        {
          "name": "warm-up",
          "run": "OncePerPod",
          "after": [
            "migrate"
          ],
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
                "",
                "north",
                "t1"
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
        },
        "history": {
          "completed": 100,
          "failed": 50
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
      "takeover": {
        "role": "queue",
        "prefix": "bull_shop:queue",
        "queue": "||a-base||schedule"
      },
      "revisions": {
        "new": {
          "startups": {
            "migrate": "6bcc66e1c4ec"
          },
          "position": {
            "workload": "web",
            "owner": "uid-of-web",
            "number": 2
          }
        },
        "old": {
          "outdated": true,
          "startups": {
            "migrate": "b30174c779ce"
          },
          "position": {
            "workload": "web",
            "owner": "uid-of-web",
            "number": 1
          }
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
        "startupDigests": {
          "migrate": {
            "6bcc66e1c4ec": "37f64fedb726",
            "b30174c779ce": "51797cb8f35e"
          }
        },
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
      "host": "redis-main",
      "port": 6379,
      "db": 0,
      "username": "shop",
      "password": {
        "$file": "/etc/cabloy/secrets/default/password"
      }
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
      "configFrom": [
        "/etc/cabloy/app-config/0"
      ],
      "guardsStartups": true,
      "adoption": {},
      "defaultRole": "auth",
      "takesOver": [
        "shop-report.sync"
      ],
      "borrowing": {
        "leaderFile": "/etc/cabloy/config/leader.json",
        "secrets": {
          "/etc/cabloy/former-secrets/bus/password": "/etc/cabloy/secrets/role.broadcast/password",
          "/etc/cabloy/former-secrets/locks/b": "/etc/cabloy/secrets/lock-b/password",
          "/etc/cabloy/former-secrets/redis-main/password": "/etc/cabloy/secrets/default/password"
        },
        "clients": {
          "auth": {
            "role": "auth",
            "location": {
              "server": "redis-main:6379/0",
              "id": "0f5c6d880e38",
              "client": {
                "host": "redis-main",
                "port": 6379,
                "db": 0,
                "username": "shop",
                "password": {
                  "$file": "/etc/cabloy/former-secrets/redis-main/password"
                }
              }
            },
            "prefix": "auth_shop:"
          },
          "broadcast": {
            "role": "broadcast",
            "location": {
              "server": "redis-bus:6379/0",
              "id": "3e178a3ed1b5",
              "client": {
                "host": "redis-bus",
                "port": 6379,
                "db": 0,
                "password": {
                  "$file": "/etc/cabloy/former-secrets/bus/password"
                }
              }
            }
          },
          "cache": {
            "role": "cache",
            "location": {
              "server": "redis-main:6379/0",
              "id": "0f5c6d880e38",
              "client": {
                "host": "redis-main",
                "port": 6379,
                "db": 0,
                "username": "shop",
                "password": {
                  "$file": "/etc/cabloy/former-secrets/redis-main/password"
                }
              }
            },
            "prefix": "cache_shop:"
          },
          "default": {
            "role": "default",
            "location": {
              "server": "redis-main:6379/0",
              "id": "0f5c6d880e38",
              "client": {
                "host": "redis-main",
                "port": 6379,
                "db": 0,
                "username": "shop",
                "password": {
                  "$file": "/etc/cabloy/former-secrets/redis-main/password"
                }
              }
            }
          },
          "io": {
            "role": "io",
            "location": {
              "server": "redis-main:6379/4",
              "id": "e08868ac2fbe",
              "client": {
                "host": "redis-main",
                "port": 6379,
                "db": 4,
                "username": "shop",
                "password": {
                  "$file": "/etc/cabloy/former-secrets/redis-main/password"
                }
              }
            },
            "prefix": "io_shop:"
          },
          "limiter": {
            "role": "limiter",
            "location": {
              "server": "redis-main:6379/2",
              "id": "3fe43b3ba6fe",
              "client": {
                "host": "redis-main",
                "port": 6379,
                "db": 2,
                "username": "shop",
                "password": {
                  "$file": "/etc/cabloy/former-secrets/redis-main/password"
                }
              }
            }
          },
          "redlock": {
            "role": "redlock",
            "location": {
              "server": "lock-a:6379/0",
              "id": "a1c8e6145a21",
              "client": {
                "host": "lock-a",
                "port": 6379,
                "db": 0
              }
            },
            "prefix": "redlock_shop:"
          },
          "redlock2": {
            "role": "redlock",
            "location": {
              "server": "lock-b:6379/0",
              "id": "cd6dbbbcbee0",
              "client": {
                "host": "lock-b",
                "port": 6379,
                "db": 0,
                "password": {
                  "$file": "/etc/cabloy/former-secrets/locks/b"
                }
              }
            },
            "prefix": "redlock_shop:"
          },
          "redlock3": {
            "role": "redlock",
            "location": {
              "server": "lock-c:6379/0",
              "id": "d705604275d3",
              "client": {
                "host": "lock-c",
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
      "host": "redis-bus",
      "port": 6379,
      "db": 0,
      "password": {
        "$file": "/etc/cabloy/secrets/role.broadcast/password"
      }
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
      "host": "redis-main",
      "port": 6379,
      "db": 0,
      "username": "shop",
      "password": {
        "$file": "/etc/cabloy/secrets/default/password"
      }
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
      "host": "redis-main",
      "port": 6379,
      "db": 4,
      "username": "shop",
      "password": {
        "$file": "/etc/cabloy/secrets/default/password"
      },
      "keyPrefix": "io_shop:"
    }
  leader-file.cjs: |
    the preload script
  limiter.json: |
    {
      "host": "redis-main",
      "port": 6379,
      "db": 2,
      "username": "shop",
      "password": {
        "$file": "/etc/cabloy/secrets/default/password"
      }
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
      "host": "redis-main",
      "port": 6379,
      "db": 0,
      "username": "shop",
      "password": {
        "$file": "/etc/cabloy/secrets/default/password"
      }
    }
  redis-commands.cjs: |
    the preload script
  redis-options.cjs: |
    the preload script
  redlock.json: |
    [
      {
        "host": "lock-a",
        "port": 6379,
        "db": 0
      },
      {
        "host": "lock-b",
        "port": 6379,
        "db": 0,
        "password": {
          "$file": "/etc/cabloy/secrets/lock-b/password"
        }
      },
      {
        "host": "lock-c",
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
    cabloy.io/redis-inputs: 4b40468e4b
    cabloy.io/workload-inputs: b2d0a1744d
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
          value: --require /etc/cabloy/boot/preload.cjs --max-old-space-size=512
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        name: app
        volumeMounts:
        - mountPath: /etc/cabloy/boot
          name: cabloy-boot
          readOnly: true
        - mountPath: /etc/cabloy/secrets
          name: cabloy-secrets
          readOnly: true
        - mountPath: /etc/cabloy/app-config/0
          name: cabloy-app-config-0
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
        - mountPath: /etc/cabloy/secrets
          name: cabloy-secrets
          readOnly: true
      volumes:
      - configMap:
          name: mall-boot-HASH
        name: cabloy-boot
      - name: cabloy-secrets
        projected:
          sources:
          - secret:
              items:
              - key: password
                path: default/password
              name: redis-main
              optional: true
          - secret:
              items:
              - key: b
                path: lock-b/password
              name: locks
              optional: true
          - secret:
              items:
              - key: password
                path: role.broadcast/password
              name: bus
              optional: true
      - name: cabloy-app-config-0
        secret:
          optional: true
          secretName: shop-config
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
