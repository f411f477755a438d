spec: {redis: {roles: {cache: {host: 127.0.0.1, port: REDIS_PORT, db: 5}}}}
