// Settings that users have. A row with `cause` fails with the reference tool too, and our error must name that cause.

const PROXY = 'http://me:se%40same@127.0.0.1:3128';
const CLOSED = 'http://me:se%40same@127.0.0.1:1';
const SET = 'kubectl config set-cluster office --tls-server-name=localhost';
const ABROAD = `${SET} --server=https://api.abroad.test:6443`;
const POD = '/var/run/secrets/kubernetes.io/serviceaccount';

/** A script that changes the kubeconfig or the environment, and flags. */
export const kubectl = [
  { script: `export https_proxy=${CLOSED}` },
  { script: `${ABROAD}; export HTTPS_PROXY=${PROXY}` },
  { script: `${ABROAD} --proxy-url=${PROXY}` },
  { script: `${SET} --server=https://api.office.test:6443; export HTTPS_PROXY=${CLOSED} NO_PROXY=.office.test` },
  { script: `${SET} --server=https://slow.office.test:6443` },
  { script: `${SET} --server=127.0.0.1:6443`, cause: /without https/ },
  { script: 'KUBECONFIG=deleted:$KUBECONFIG' },
  { script: 'echo \'current-context: ""\' >first; KUBECONFIG=first:$KUBECONFIG' },
  { script: 'file=$KUBECONFIG KUBECONFIG=deleted', flags: '--kubeconfig $file' },
  { script: `${SET} --server=https://127.0.0.1:1`, flags: '-s https://127.0.0.1:6443' },
  { script: `${SET} --tls-server-name=other`, flags: '--insecure-skip-tls-verify' },
  { flags: '--as mei --as-group staff --as-group system:masters --request-timeout=20s' },
  { script: 'kubectl config unset users', flags: '--token $(cat token)' },
  { script: 'kubectl config unset users; kubectl config set users.me.tokenFile token' },
  {
    script: `kubectl config unset users; version=client.authentication.k8s.io/v1beta1
      printf '{"apiVersion":"%s","kind":"ExecCredential","status":{"token":"%s"}}' $version $(cat token) >login
      kubectl config set-credentials me --exec-api-version=$version --exec-command=cat --exec-arg=login`,
  },
  {
    script: `mount -t tmpfs none /var/run; mkdir -p ${POD}; cp token namespace ${POD}; cp api.crt ${POD}/ca.crt
      unset KUBECONFIG; export KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT=6443`,
  },
  { script: `${SET} --server=https://127.0.0.1:1`, cause: /refused/ },
  { script: `${ABROAD} --proxy-url=${CLOSED}`, cause: /refused/ },
  { script: `${ABROAD} --proxy-url=${PROXY}; PATH=none`, cause: /install kubectl/ },
];

const file = name => ({ $file: `${process.cwd()}/${name}` });
const ca = file('ca.crt');

/** Options of ioredis. */
export const ioredis = [
  { host: 'slow.office.test' },
  { host: 'office.test' },
  { host: 'two.office.test' },
  { host: 'my_redis.office.test.', db: 15 },
  { username: 'me', password: file('password') },
  { sentinels: [1, 26379].map(port => ({ host: 'slow.office.test', port })), name: 'main' },
  { port: 6380, tls: { ca } },
  { host: 'slow.office.test', port: 6380, tls: { ca, servername: 'redis.office.test' } },
  { port: 6381, tls: { ca, cert: file('signed.crt'), key: file('signed.key') } },
  { port: 6382, tls: { ca: file('self.crt') } },
  { port: 6382, tls: { ca }, cause: /unknown authority/ },
  { port: 6382, tls: { ca: file('self.crt'), servername: 'other.test' }, cause: /not for other.test/ },
  { port: 6383, tls: { ca: file('expired.crt') }, cause: /expired/ },
  { port: 6384, password: file('password'), cause: /UnexpectedAnswer.*illegal address/ },
  { host: 'redis.abroad.test', cause: /look ?up/ },
  { port: 1, cause: /refused/ },
];

/** Keys of a receiver, and variables. */
export const curl = [
  { url: 'https://slow.office.test', ca: 'ca.crt' },
  { url: 'https://robot.office.test:444', ca: 'self.crt' },
  { url: 'http://two.office.test' },
  { url: 'https://robot.abroad.test', ca: 'ca.crt', proxy: PROXY },
  { url: 'http://robot.abroad.test', proxy: '127.0.0.1:3128' },
  { url: 'https://robot.abroad.test', ca: 'ca.crt', env: { https_proxy: PROXY } },
  { url: 'https://robot.abroad.test', ca: 'ca.crt', env: { ALL_PROXY: PROXY } },
  { url: 'https://robot.office.test', ca: 'ca.crt', env: { HTTPS_PROXY: CLOSED, NO_PROXY: 'office.test' } },
  { url: 'http://me:se%40same@robot.office.test', query: '?login' },
  { url: 'http://robot.office.test', query: '?login', headers: `Authorization: Basic ${btoa('me:se@same')}` },
  { url: 'https://robot.office.test', cause: /private authority/ },
  { url: 'https://robot.abroad.test', proxy: CLOSED, cause: /proxy 127.0.0.1:1.*refused/ },
];
