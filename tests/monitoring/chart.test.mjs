// Tests of the chart's values for monitoring, and of the links between alerts and guides.

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { test } from 'node:test';
import { alertsOf, CHART, monitoring, render } from './chart.mjs';
import { read, temporary, write } from './programs.mjs';

const KINDS = ['PodMonitor', 'PrometheusRule', 'ConfigMap'];
const usual = render(monitoring());
const names = alertsOf(usual.PrometheusRule).map(it => it.alert);
const monitoringKinds = objects => KINDS.filter(kind => kind in objects);

test('monitoring is off by default', () => {
  assert.deepEqual(monitoringKinds(render({})), []);
  assert.deepEqual(monitoringKinds(usual), KINDS);
});

// `helm upgrade --reuse-values` renders the new templates with the values.yaml of the installed chart.
for (const release of read('tests/releases/index.txt').match(/^[0-9a-f]{7}/gm)) {
  test(`the values of release ${release} work, and get the same defaults`, () => {
    const chart = temporary(release);
    cpSync(CHART, chart, { recursive: true });
    write(`${release}/values.yaml`, read(`tests/releases/${release}/values.json`));
    assert.deepEqual(monitoringKinds(render({}, { chart })), []);
    const upgraded = render(monitoring(), { chart });
    for (const kind of KINDS) assert.deepEqual(upgraded[kind], usual[kind]);
  });
}

test('values set labels, places and links', () => {
  const labels = { release: 'prometheus', 'app.kubernetes.io/part-of': 'monitoring' };
  const objects = render(
    monitoring({
      podMonitor: { labels, interval: '15s' },
      prometheusRule: {
        labels,
        alertLabels: { team: 'shop' },
        disabledAlerts: ['CabloyOperatorDown'],
        runbookUrl: 'https://wiki.example/cabloy',
      },
      dashboard: {
        labels: { ...labels, grafana_dashboard: 'ops' },
        namespace: 'grafana',
        annotations: { folder: 'Shop' },
      },
    }),
  );
  for (const kind of KINDS) {
    const found = objects[kind].metadata.labels;
    assert.deepEqual(found, { ...found, ...labels, 'app.kubernetes.io/name': 'cabloy-operator' }, kind);
  }
  assert.equal(objects.PodMonitor.spec.podMetricsEndpoints[0].interval, '15s');
  const { metadata } = objects.ConfigMap;
  assert.deepEqual([metadata.namespace, metadata.labels.grafana_dashboard], ['grafana', 'ops']);
  assert.deepEqual(metadata.annotations, { folder: 'Shop' });

  const alerts = alertsOf(objects.PrometheusRule);
  assert.deepEqual(
    alerts.map(it => it.alert),
    names.filter(it => it !== 'CabloyOperatorDown'),
  );
  for (const { alert, labels, annotations } of alerts) {
    assert.deepEqual(Object.keys(labels), ['severity', 'team']);
    assert.equal(annotations.runbook_url, `https://wiki.example/cabloy#${alert.toLowerCase()}`);
  }
});

test('each alert can be disabled', () => {
  const objects = render(monitoring({ prometheusRule: { disabledAlerts: names } }));
  assert.deepEqual(alertsOf(objects.PrometheusRule), []);
});

test('invalid values are refused by name', () => {
  for (const [part, name, value] of [
    ['podMonitor', 'interval', 'often'],
    ['prometheusRule', 'disabledAlerts', ['CabloyNoLeaders']],
    ['prometheusRule', 'runbookUrl', 'https://wiki.example/cabloy#alerts'],
    ['prometheusRule', 'alertLabels', { 'my-team': 'shop' }],
    ['dashboard', 'label', 'grafana_dashboard'],
  ]) {
    assert.throws(() => render(monitoring({ [part]: { [name]: value } })), new RegExp(`${name}|my-team`));
  }
});

test('the PodMonitor selects the agents in the watched namespaces', () => {
  const { namespaceSelector, selector, podMetricsEndpoints } = usual.PodMonitor.spec;
  assert.deepEqual(namespaceSelector, { any: true });
  const watching = render({ ...monitoring(), watchNamespaces: ['prod', 'staging'] });
  assert.deepEqual(watching.PodMonitor.spec.namespaceSelector, { matchNames: ['prod', 'staging'] });

  // The operator of a release has written this pod template.
  const pod = JSON.parse(read('tests/releases/f8ae3f4/objects.json')).workload.spec.template;
  assert.ok(selector.matchExpressions.every(it => it.operator === 'Exists' && it.key in pod.metadata.labels));
  const ports = pod.spec.initContainers.flatMap(it => it.ports ?? []);
  assert.equal(ports.find(it => it.name === podMetricsEndpoints[0].port)?.containerPort, 7070);
});

test('the ConfigMap has the file of the dashboard, and the label for the sidecar', () => {
  const { metadata, data } = usual.ConfigMap;
  assert.deepEqual([metadata.namespace, metadata.labels.grafana_dashboard], ['cabloy-system', '1']);
  assert.deepEqual(data, { 'cabloy.json': read('charts/cabloy-operator/files/dashboard.json') });
});

test('each alert links to its own section of the troubleshooting guide', () => {
  for (const { alert, annotations } of alertsOf(usual.PrometheusRule)) {
    const [path, anchor] = annotations.runbook_url.split('#');
    const headings = [...read(path).matchAll(/^#+ (\w+)$/gm)].map(it => it[1]);
    assert.deepEqual(
      headings.filter(it => it.toLowerCase() === anchor),
      [alert],
    );
  }
});

test('the page of alerts lists each alert with its delay and severity', () => {
  const rows = read('docs/operate/alerts.md').matchAll(/^\| \[`(Cabloy\w+)`\].* \| (\d+) min \| (\w+) \|$/gm);
  assert.deepEqual(
    [...rows].map(([, alert, minutes, severity]) => [alert, `${minutes}m`, severity]),
    alertsOf(usual.PrometheusRule).map(it => [it.alert, it.for, it.labels.severity]),
  );
});
