/** Checks the alerts with promtool: each fires for its cause and for no other, and none fires for a healthy application. */
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { repository } from '../../../test/cluster/run-script.ts';
import { alerts, promtool, RULES_FILE } from '@holdfast/kubernetes/testing/prometheus';

type Series = Readonly<Record<string, string>>;

/** Half an hour with one value for each minute, in promtool's notation. The clock starts at 0. */
const always = (value: number): string => `${value}+0x30`;
const rising = (step: number): string => `0+${step}x30`;

const SERIES = {
  up: 'up{job="holdfast-shop"}',
  source: 'holdfast_metrics_source_up{app="shop",source="router"}',
  leader: 'holdfast_controller_leader{job="holdfast-system/holdfast",pod="a"}',
  standby: 'holdfast_controller_leader{job="holdfast-system/holdfast",pod="b"}',
  errors: 'holdfast_reconcile_errors_total{app="shop"}',
  failing: 'holdfast_app_state{app="shop",state="failing"}',
  migration: 'holdfast_migrations_failed{app="shop"}',
  ready: 'holdfast_service_instances{app="shop",service="web",state="ready"}',
  desired: 'holdfast_service_instances_desired{app="shop",service="web"}',
  ok: 'haproxy_backend_http_responses_total{job="holdfast-shop",app="shop",proxy="web",code="2xx"}',
  bad: 'haproxy_backend_http_responses_total{job="holdfast-shop",app="shop",proxy="web",code="5xx"}',
  foreign: 'haproxy_backend_http_responses_total{job="ingress",proxy="other",code="5xx"}',
  loss: 'holdfast_service_last_session_loss_timestamp_seconds{app="shop",service="web"}',
  database: 'holdfast_component_ready{app="shop",component="database"}',
  first: 'holdfast_database_member_primary{app="shop",member="a"}',
  second: 'holdfast_database_member_primary{app="shop",member="b"}',
  member: 'holdfast_database_member_ready{app="shop",member="b"}',
  lag: 'holdfast_database_replication_lag_seconds{app="shop",member="b"}',
  differs: 'holdfast_database_member_differs{app="shop",member="b"}',
  comparison: 'holdfast_database_comparison_failed{app="shop"}',
  used: 'holdfast_database_volume_used_bytes{app="shop",member="a"}',
  free: 'holdfast_database_volume_free_bytes{app="shop",member="a"}',
  leading: 'holdfast_ledger_leading{app="shop"}',
  ledger: 'holdfast_component_ready{app="shop",component="ledger"}',
  queue: 'holdfast_ledger_queue_entries{app="shop"}',
  siteRows: 'holdfast_site_rows_timestamp_seconds{app="shop"}',
  siteDelay: 'holdfast_site_delay_seconds{app="shop"}',
  newest: 'holdfast_backup_newest_restorable_timestamp_seconds{app="shop"}',
  backup: 'holdfast_component_ready{app="shop",component="backup"}',
} as const;

type Values = Partial<Record<keyof typeof SERIES, string>>;

/** It has short troubles that have passed or are still young, and values just inside the thresholds. */
const HEALTHY: Required<Values> = {
  up: always(1),
  source: '1+0x28 0 0',
  leader: always(1),
  standby: always(0),
  errors: '0+0x26 1+0x3',
  failing: always(0),
  migration: always(0),
  ready: '2+0x25 1+0x4',
  desired: always(2),
  ok: rising(96),
  bad: rising(4),
  foreign: rising(100),
  loss: '0+0x9 600+0x20',
  database: '1+0x29 0',
  first: '0+0x4 1+0x25',
  second: '1+0x4 0+0x25',
  member: always(1),
  lag: always(30),
  differs: '0+0x24 1+0x5',
  comparison: '0+0x19 1+0x10',
  used: always(79),
  free: always(21),
  leading: always(1),
  ledger: always(1),
  queue: always(5_000),
  newest: rising(60),
  siteRows: always(60),
  siteDelay: always(3_600),
  backup: always(1),
};

const APP = { app: 'shop' };
const CAUSES: readonly (readonly [alert: string, change: Values, labels: Series])[] = [
  ['HoldfastTargetDown', { up: always(0) }, { job: 'holdfast-shop' }],
  ['HoldfastTargetDown', { source: always(0) }, { ...APP, source: 'router' }],
  ['HoldfastReconcileFailing', { errors: rising(1) }, APP],
  ['HoldfastReconcileFailing', { leader: always(0) }, { job: 'holdfast-system/holdfast' }],
  ['HoldfastAppFailing', { failing: always(1) }, APP],
  ['HoldfastAppFailing', { migration: always(1) }, APP],
  ['HoldfastInstancesMissing', { ready: always(1) }, { ...APP, service: 'web' }],
  ['HoldfastHighErrorRate', { bad: rising(6) }, { ...APP, proxy: 'web' }],
  ['HoldfastSessionsLost', { loss: '0+0x24 1500+0x5' }, { ...APP, service: 'web' }],
  ['HoldfastDatabaseDown', { database: always(0) }, APP],
  ['HoldfastDatabaseFailover', { first: '0+0x24 1+0x5', second: '1+0x24 0+0x5' }, APP],
  ['HoldfastReplicaBehind', { lag: always(31) }, { ...APP, member: 'b' }],
  ['HoldfastReplicaBehind', { member: always(0) }, { ...APP, member: 'b' }],
  ['HoldfastDatabaseDiverged', { differs: always(1) }, { ...APP, member: 'b' }],
  ['HoldfastDatabaseComparisonFailing', { comparison: always(1) }, APP],
  ['HoldfastDatabaseDiskFilling', { free: always(19) }, { ...APP, member: 'a' }],
  ['HoldfastLedgerStalled', { leading: always(0) }, APP],
  ['HoldfastLedgerStalled', { ledger: always(0) }, APP],
  ['HoldfastLedgerStalled', { queue: always(5_001) }, APP],
  ['HoldfastBackupStale', { newest: always(60) }, APP],
  ['HoldfastBackupStale', { backup: always(0) }, APP],
  ['HoldfastSiteBehind', { siteDelay: always(0) }, APP],
];

function ruleTest([firing, change, ofSeries]: (typeof CAUSES)[number]): object {
  const values = { ...HEALTHY, ...change };
  return {
    name: `${firing} ${Object.keys(change).join()}`,
    interval: '1m',
    input_series: (Object.keys(SERIES) as (keyof Values)[]).map((key) => ({
      series: SERIES[key],
      values: values[key],
    })),
    alert_rule_test: alerts().map(({ alert, labels, annotations }) => ({
      eval_time: '30m',
      alertname: alert,
      exp_alerts:
        alert === firing ? [{ exp_labels: { ...ofSeries, ...labels }, exp_annotations: annotations }] : [],
    })),
  };
}

async function testRules(rules: string): ReturnType<typeof promtool> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-alerts-'));
  const tests = [ruleTest(['none', {}, {}]), ...CAUSES.map(ruleTest)];
  try {
    await writeFile(join(folder, 'alerts.yaml'), rules);
    await writeFile(join(folder, 'tests.json'), JSON.stringify({ rule_files: ['alerts.yaml'], tests }));
    return await promtool(['test', 'rules', join(folder, 'tests.json')]);
  } finally {
    await rm(folder, { recursive: true });
  }
}

test('each alert fires for its causes, and stays quiet otherwise', async () => {
  assert.deepEqual(new Set(CAUSES.map(([alert]) => alert)), new Set(alerts().map(({ alert }) => alert)));
  const checked = await promtool(['check', 'rules', '--lint-fatal', RULES_FILE]);
  assert.equal(checked.code, 0, checked.output);
  const { code, output } = await testRules(await readFile(RULES_FILE, 'utf8'));
  assert.equal(code, 0, output);
});

test('a rule that fires too early and one that never fires are both caught', async () => {
  const rules = await readFile(RULES_FILE, 'utf8');
  const broken = rules
    .replace('> 0.05', '> 0.01')
    .replace('holdfast_ledger_leading', 'holdfast_ledger_leader');
  const { code, output } = await testRules(broken);
  assert.equal(code, 1);
  assert.match(output, /alertname: HoldfastHighErrorRate/);
  assert.match(output, /alertname: HoldfastLedgerStalled/);
});

test('each alert links to its own section of the operations page', async () => {
  const page = await readFile(join(repository, 'docs/operations/alerts.md'), 'utf8');
  for (const { alert, annotations } of alerts()) {
    assert.equal(annotations.runbook_url, `docs/operations/alerts.md#${alert.toLowerCase()}`);
    assert.ok(page.includes(`\n## ${alert}\n`), alert);
  }
});
