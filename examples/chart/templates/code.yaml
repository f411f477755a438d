# The code of the sample. Your own app has its code in its image.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-code
data:
  server.js: |
    require('http').createServer((request, response) => {
      // Like Django, it answers only requests for its own name.
      response.writeHead(request.headers.host === 'shop.example.com' ? 200 : 400).end();
    }).listen(process.env.PORT);
    process.on('SIGTERM', () => process.exit());
  migrate.js: |
    console.log('adding the column coupon');
    if (process.env.FAIL) throw new Error('the table has duplicate rows');
