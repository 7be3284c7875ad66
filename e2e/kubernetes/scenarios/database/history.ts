/** The history, the metrics and the dashboard of an App on a cluster. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { PLATFORMS } from '@holdfast/cli/testing';
import { connect } from '@holdfast/client';
import { primaryOf } from '@holdfast/engine/watchers';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { assertAccessible, findUser, show, VIEW_NAMES } from '@holdfast/dashboard/testing/browser';
import { startDashboard } from '../../../machine/dashboard/running-example.ts';
import { openPage } from '@holdfast/testing/browser';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { sharedHoldfast } from '../../support/journey.ts';
import { killIn } from '../../support/pod-processes.ts';
import { BY_HEADER, NOTES, smallApp } from '../../support/small-app.ts';

const WITHIN = 90_000;

export function history(): void {
  it('traffic, an access log line, a scaling and a failover appear, also in the metrics and the dashboard', async (t) => {
    const holdfast = await sharedHoldfast.get();
    await using app = await smallApp(holdfast, 'history', {
      services: { login: { ...NOTES, instances: { min: 1, max: 3 }, stateful: BY_HEADER } },
      router: { accessLog: true },
      ledger: { store: 'database' },
      database: { topology: 'replication', instances: 2, memory: '32Mi', storage: '256Mi' },
    });
    await app.ready();
    await using folder = await AppFolder.create('name: community\nservices: { login: { run: none } }\n', {
      env: { KUBECONFIG: holdfast.cluster.kubeconfig },
    });
    const { signal } = new AbortController();
    const client = await connect({
      context: '.',
      namespace: app.namespace,
      cwd: folder.path,
      env: { KUBECONFIG: holdfast.cluster.kubeconfig },
      interrupted: signal,
      hurried: signal,
      platforms: PLATFORMS,
      notify: () => undefined,
    });
    const appears = (kind: string): Promise<void> =>
      app.until(`a ${kind} appears`, WITHIN, async () =>
        (await client.history()).events.some((event) => event.kind === kind),
      );
    assert.deepEqual((await client.history()).notes, []);

    await client.scale({ login: 2 });
    await appears('scaling');
    await app.says('DatabaseRedundant', 'True');
    const name = primaryOf((await client.status())?.database) ?? assert.fail('there is no primary');
    // Even a forced deletion sends SIGTERM first, and the agent would switch over.
    const pod = (await app.pods('database')).find(({ metadata }) => metadata.name === name) ?? assert.fail();
    await killIn(pod, '', 'SIGSTOP');
    await holdfast.client.remove(
      RESOURCE_TYPES.Pod,
      { namespace: app.namespace, name },
      { gracePeriodSeconds: 0 },
    );

    const url = await app.url();
    await app.until('traffic appears', WITHIN, async () => {
      await (await fetch(`${url}/ready?secret`, { headers: { 'x-user': 'ann' } })).arrayBuffer();
      const [login] = (await client.history()).traffic;
      return (login?.requests.at(-1) ?? 0) > 0 && login?.sessions?.at(-1) === 1;
    });
    const line = (await client.lastLines('router', 20)).find((one) => one.includes('"access"'));
    t.diagnostic(String(line));
    await appears('failover');

    const history = await client.history();
    t.diagnostic(JSON.stringify(history));
    assert.partialDeepStrictEqual(JSON.parse(line ?? '{}'), { path: '/ready', service: 'login' });
    assert.deepEqual(
      history.events.filter(({ kind }) => kind !== 'server-down').map(({ kind, part }) => `${kind} ${part}`),
      ['release application', 'scaling login', 'failover database'],
    );

    await app.says('DatabaseRedundant', 'True');
    const where = ['--context', '.', '--namespace', app.namespace];

    await t.test('every component has metrics', async () => {
      const { text, missing } = JSON.parse((await folder.must('metrics', '--json', ...where)).stdout) as {
        text: string;
        missing: string[];
      };
      assert.deepEqual(missing, []);
      const names = [
        'holdfast_reconciles_total',
        'haproxy_backend_http_responses_total',
        'mysql_up',
        'holdfast_database_volume_free_bytes',
        'holdfast_ledger_leading',
      ];
      for (const metric of names) assert.match(text, new RegExp(`^${metric}\\{.*app="community"`, 'm'));
    });

    await t.test('the dashboard shows every view, and scales', async () => {
      const { command, link } = await startDashboard(folder, '--actions', ...where);
      await using opened = await openPage(link);
      const { page } = opened;
      for (const view of VIEW_NAMES) {
        await show(page, view);
        await assertAccessible(page, view);
      }
      await show(page, 'Traffic');
      await page.locator('.lane [data-kind=failover]').first().waitFor();
      await show(page, 'Sessions');
      await findUser(page, 'ann');
      await show(page, 'Overview');
      await page.getByRole('button', { name: 'Scale login' }).click();
      await page.getByRole('dialog').getByText('Scale login from 2 to 3 instances').waitFor();
      await page.getByRole('dialog').getByRole('button', { name: 'Scale' }).click();
      await page.getByText('3 of 3 ready').first().waitFor({ timeout: WITHIN });
      assert.deepEqual(opened.errors, []);
      command.signal('SIGINT');
      assert.equal((await command.result).code, 0);
    });
  });
}
