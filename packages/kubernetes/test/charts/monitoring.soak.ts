/** Checks the monitoring objects of the controller's chart, without a cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import { alerts } from '../prometheus.ts';
import { HELMS, refusal, template } from './helm.ts';

const ON = { enabled: true };

for (const version of HELMS)
  test(`${version}: monitoring is off by default, and otherwise carries the alerts and the dashboard unchanged`, () => {
    const usual = template(version, 'holdfast', {}).map(({ kind }) => kind);
    const labels = { release: 'stack', 'app.kubernetes.io/name': 'other' };
    const monitoring = {
      labels,
      podMonitor: ON,
      dashboard: ON,
      rules: { ...ON, docsUrl: 'https://wiki.example/h/' },
    };
    const added = template(version, 'holdfast', { namespace: 'shop', monitoring })
      .filter(({ kind, metadata }) => metadata.labels?.['release'] === 'stack' && !usual.includes(kind))
      .toSorted((a, b) => `${a.kind} ${a.metadata.name}`.localeCompare(`${b.kind} ${b.metadata.name}`));
    assert.deepEqual(
      added.map(({ kind }) => kind),
      ['ConfigMap', 'PodMonitor', 'PodMonitor', 'PodMonitor', 'PrometheusRule'],
    );
    for (const { metadata } of added) assert.equal(metadata.labels?.['app.kubernetes.io/name'], 'holdfast');
    const [dashboard, controller, apps, proxies, rule] = added;
    assert.equal(valueAt(proxies, 'spec', 'podMetricsEndpoints', '0', 'port'), 'holdfast-proxy');

    assert.equal(valueAt(JSON.parse(String(valueAt(dashboard, 'data', 'holdfast.json'))), 'uid'), 'holdfast');
    assert.deepEqual(valueAt(controller, 'spec', 'podMetricsEndpoints'), [
      { port: 'health', honorLabels: true },
    ]);
    assert.deepEqual(valueAt(apps, 'spec', 'namespaceSelector'), { matchNames: ['shop'] });
    const endpoints = valueAt(apps, 'spec', 'podMetricsEndpoints') as {
      port: string;
      relabelings: { regex?: string }[];
    }[];
    assert.deepEqual(
      endpoints.map(({ port, relabelings }) => `${relabelings[0]?.regex} ${port}`),
      ['database state', 'ledger http', 'router state'],
    );
    const rules = alerts().map(({ annotations, ...rest }) => ({
      ...rest,
      annotations: {
        ...annotations,
        runbook_url: annotations.runbook_url.replace('docs/', 'https://wiki.example/h/'),
      },
    }));
    assert.deepEqual(valueAt(rule, 'spec', 'groups'), [{ name: 'holdfast', rules }]);
    assert.match(refusal(version, 'holdfast', { monitoring: { podMonitors: ON } }), /podMonitors/);
  });
