# A sample app without any code for the operator. It counts calls in the Redis server that the file REDIS_CONFIG names,
# and logs each call.
apiVersion: v1
kind: ConfigMap
metadata: {name: shop-code}
data:
  server.js: |
    const http = require('http'), net = require('net'), fs = require('fs');
    const redis = () => {
      try { return JSON.parse(fs.readFileSync(process.env.REDIS_CONFIG, 'utf8')); } catch (_) { return null; }
    };
    const count = key => new Promise((resolve, reject) => {
      const { host, port } = redis();
      const socket = net.connect(port, host, () => socket.write(`INCR shop:${key}\r\n`));
      socket.on('data', data => { socket.end(); resolve(`${host} ${data.toString().trim()}`); }).on('error', reject);
    });
    http.createServer(async (req, res) => {
      if (req.url === '/healthz') return res.end('ok');
      const said = redis() ? await count(req.url.slice(1)).catch(error => error.code) : 'no Redis yet';
      const tick = req.headers['ce-time'] || '';
      console.log(`${process.env.HOSTNAME} ${req.method} ${req.url} ${tick} token=${req.headers['fencing-token']} -> ${said}`);
      res.end('done');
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
          env: [{name: REDIS_CONFIG, value: /etc/cabloy/boot/default.json}]
          ports: [{containerPort: 7002}]
          readinessProbe: {httpGet: {path: /healthz, port: 7002}, periodSeconds: 1}
          volumeMounts: [{name: code, mountPath: /code}]
      volumes: [{name: code, configMap: {name: shop-code}}]
