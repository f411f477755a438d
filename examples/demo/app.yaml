# A sample app without any code for the operator. It counts its calls in the Redis server REDIS_HOST, and logs each call.
apiVersion: v1
kind: ConfigMap
metadata: {name: shop-code}
data:
  migrate.js: |
    console.log('the sample has no tables to migrate');
  server.js: |
    const http = require('http'), net = require('net');
    const host = process.env.REDIS_HOST ?? 'redis';
    const count = key => new Promise((resolve, reject) => {
      const socket = net.connect(6379, host, () => socket.write(`INCR shop:${key}\r\n`));
      socket.on('data', data => { socket.end(); resolve(data.toString().slice(1).trim()); }).on('error', reject);
    });
    http.createServer(async (req, res) => {
      if (req.url === '/healthz') return res.end('ok');
      try {
        console.log(`${process.env.HOSTNAME} ${req.method} ${req.url}: call ${await count(req.url)} on the server ${host}`);
        res.end();
      } catch (error) {
        res.writeHead(500).end(error.message);
      }
    }).listen(7002);
    process.on('SIGTERM', () => process.exit(0));
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop-web}
spec:
  replicas: 3
  selector: {matchLabels: {app: shop-web}}
  template:
    metadata: {labels: {app: shop-web}}
    spec:
      containers:
        - name: app
          image: node:26-slim
          command: [node, /code/server.js]
          env:
            # The operator writes this ConfigMap. It is optional, because the sample starts before its resource exists.
            - {name: REDIS_HOST, valueFrom: {configMapKeyRef: {name: shop-redis-cache, key: host, optional: true}}}
          ports: [{containerPort: 7002}]
          readinessProbe: {httpGet: {path: /healthz, port: 7002}, periodSeconds: 1}
          volumeMounts: [{name: code, mountPath: /code}]
      volumes: [{name: code, configMap: {name: shop-code}}]
