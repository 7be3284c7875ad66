/** A real Prometheus scrapes the example, with the configuration that `holdfast metrics --scrape-config` prints. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { repository } from '../../../test/cluster/run-script.ts';
import { until } from '@holdfast/testing/until';
import { exampleApp } from '../example/example-app.ts';
import { killPrimary } from '../example/example-folder.ts';
import { Shop } from '@holdfast/kubernetes/testing/router/shop';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { freePort } from '@holdfast/testing/free-port';
import {
  alerts,
  dashboardQueries,
  prometheusProgram,
  promtool,
  RULES_FILE,
} from '@holdfast/kubernetes/testing/prometheus';

interface ScrapeJob {
  readonly authorization: { readonly credentials_file: string };
  readonly static_configs: readonly [{ readonly targets: readonly [string] }];
}

/** Returns the values of a query's series, and none while Prometheus starts. */
type Query = (expression: string) => Promise<number[]>;

async function startPrometheus(app: AppFolder, t: TestContext): Promise<Query> {
  const { stdout } = await app.must('metrics', '--scrape-config');
  const global = 'global: { scrape_interval: 2s, evaluation_interval: 2s }';
  await app.write('prometheus.yml', `${global}\nrule_files: [${JSON.stringify(RULES_FILE)}]\n${stdout}`);
  const address = `127.0.0.1:${await freePort()}`;
  const args = [
    `--config.file=${join(app.path, 'prometheus.yml')}`,
    `--storage.tsdb.path=${join(app.path, 'tsdb')}`,
    `--web.listen-address=${address}`,
    '--log.level=warn',
  ];
  const server = spawn('setpriv', ['--pdeathsig=KILL', await prometheusProgram('prometheus'), ...args], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  t.after(() => server.kill('SIGKILL'));
  return async (query) => {
    const url = `http://${address}/api/v1/query?${new URLSearchParams({ query }).toString()}`;
    const response = await fetch(url).catch(() => undefined);
    if (response === undefined || response.status === 503) return [];
    const text = await response.text();
    assert.equal(response.status, 200, `${query}: ${text}`);
    const { data } = JSON.parse(text) as { data: { result: { value: [number, string] }[] } };
    return data.result.map(({ value }) => Number(value[1]));
  };
}

/** Waits until each query has a series, and otherwise names those that have none. */
async function untilFound(query: Query, expressions: readonly string[]): Promise<void> {
  let absent = expressions;
  await until('every query has a result', 30_000, async () => {
    const results = await Promise.all(absent.map(query));
    absent = absent.filter((_, index) => results[index]?.length === 0);
    return absent.length === 0;
  }).catch((cause: unknown) => assert.fail(`no result for:\n${absent.join('\n')}\n${String(cause)}`));
}

test("a cluster's router serves metrics on its state port, and does not count Prometheus as a client", async (t) => {
  const shop = new Shop();
  t.after(() => shop.close());
  await shop.instance('login', 'login-a');
  await shop.instance('web', 'web-a');
  shop.own('login-a');
  const router = await shop.readyRouter(2);
  const before = await router.router.connections();
  const text = await (await router.get('/metrics', 'no token')).text();
  assert.match(text, /^haproxy_backend_http_responses_total\{proxy="web",code="5xx"\} 0$/m);
  assert.match(text, /^haproxy_sticktable_used\{name="login"/m);
  assert.doesNotMatch(text, /^haproxy_server_/m);
  assert.equal((await router.router.connections()).made, before.made);
  assert.equal((await router.get('/state', 'no token')).status, 401);
  assert.doesNotMatch(await (await fetch(`http://${router.host}:8080/metrics`)).text(), /haproxy_/);
});

test('Prometheus finds every metric of the alerts and the dashboard, and sees a failover', async (t) => {
  await using app = await exampleApp([
    ['topology: single', 'topology: replication'],
    ['# backup: {', 'backup: {'],
  ]);
  await app.must('up', '--detach');
  const query = await startPrometheus(app, t);
  await untilFound(query, ['up == 1']);
  await app.must('smoke');
  const appended = await app.pipe('{}', ['ledger', 'append', 'alice', '--key', 'alice']);
  assert.equal(appended.code, 0, appended.stderr);
  const named = alerts().flatMap(
    ({ expr }) => expr.match(/\b(?:holdfast|haproxy)_[a-z_]+(?:\{[^}]*\})?/g) ?? [],
  );
  await untilFound(query, [
    // A machine has one controller, so it has no leader. The operator's own test covers that metric.
    ...named.filter((name) => name !== 'holdfast_controller_leader' && !name.startsWith('holdfast_site_')),
    ...dashboardQueries('community'),
    'count(holdfast_metrics_source_up == 1) == count(holdfast_metrics_source_up)',
    'count(mysql_up{member!=""} == 1) == count(holdfast_database_member_ready)',
    'haproxy_backend_http_responses_total{proxy="login", code="2xx"} > 0',
    'sum(holdfast_instance_sessions) > 0',
    'holdfast_ledger_append_duration_seconds_count > 0',
    'holdfast_ledger_batch_entries_sum > 0',
    'time() - holdfast_backup_newest_restorable_timestamp_seconds < 300',
  ]);
  assert.deepEqual(await query('ALERTS{alertstate="firing"}'), []);

  const { stdout, stderr } = await app.must('metrics');
  assert.equal(stderr, '');
  assert.doesNotMatch(stdout, /alice/, 'neither a user nor a log is a label');
  const own = stdout.split('\n').filter((line) => /^(# \w+ )?holdfast_/.test(line));
  const linted = await promtool(['check', 'metrics'], `${own.join('\n')}\n`);
  assert.equal(linted.code, 0, linted.output);
  const page = await readFile(join(repository, 'docs/operations/metrics.md'), 'utf8');
  const names = [...stdout.matchAll(/^# TYPE (holdfast_\w+)/gm)].map(([, name]) => name);
  assert.deepEqual(
    names.filter((name) => !page.includes(`\`${name}\``)),
    [],
  );

  await killPrimary(app);
  await untilFound(query, ['ALERTS{alertname="HoldfastDatabaseFailover", alertstate="firing"}']);
});

test('the address needs its token, survives a restart, and is the only way to the exporter', async () => {
  await using app = await exampleApp();
  const stopped = await app.run(['metrics']);
  assert.equal(stopped.code, 2, stopped.stderr);
  await app.must('up', '--detach');
  const { stdout } = await app.must('metrics', '--scrape-config', '--json');
  const [job] = (JSON.parse(stdout) as { scrape_configs: [ScrapeJob] }).scrape_configs;
  const [address] = job.static_configs[0].targets;
  assert.match(address, /^127\.0\.0\.1:/);
  assert.equal((await stat(job.authorization.credentials_file)).mode & 0o777, 0o600);
  const token = await readFile(job.authorization.credentials_file, 'utf8');
  const scrape = (bearer: string): Promise<Response> =>
    fetch(`http://${address}/metrics`, { headers: { authorization: `Bearer ${bearer}` } });
  for (const wrong of ['', `${token}x`]) assert.equal((await scrape(wrong)).status, 401);
  assert.match(await (await scrape(token)).text(), /^mysql_up\{app="community",member="database"\} 1$/m);
  assert.doesNotMatch(await (await fetch(`${(await app.status()).url}/metrics`)).text(), /haproxy_/);

  await app.killController();
  await app.must('up', '--detach');
  assert.match(await (await scrape(token)).text(), /^haproxy_backend_http_responses_total\{app="community"/m);
  await app.must('down');
  await assert.rejects(scrape(token));
});
