/** The dashboard in Chromium, against the running example. */
import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { problemsOf } from '@holdfast/engine/status';
import { until } from '@holdfast/testing/until';
import { openPage } from '@holdfast/testing/browser';
import { killPrimary } from '../example/example-folder.ts';
import { logIn } from '../example/session-load.ts';
import { killNow } from '@holdfast/machine/testing/app-folder';
import { assertAccessible, findUser, show, VIEW_NAMES } from '@holdfast/dashboard/testing/browser';
import { dashboardExample, HOLD_FILE, MARKUP, startDashboard } from './running-example.ts';

const ALICE = 'alice@example.org';
const POLLS = 100;

test('the dashboard shows and changes the running example', async (t) => {
  await using app = await dashboardExample();
  const early = await app.run(['dashboard']);
  assert.equal(early.code, 2);
  assert.match(early.stderr, /holdfast up/);
  assert.match((await app.must('up', '--detach')).stderr, /holdfast dashboard/);
  await logIn((await app.status()).url ?? '', [ALICE], 'holdfast');
  const { command, link } = await startDashboard(app, '--actions');
  await using opened = await openPage(link);
  const { page } = opened;

  await t.test('a request without the token, or with the used one, is refused', async () => {
    for (const url of [link, new URL('.', link), new URL('api/snapshot', link)])
      assert.equal((await fetch(url)).status, 401);
  });

  await t.test('one poll a second costs the controller less than 2 % of a core', async () => {
    // The first field is the CPU time in ns. It includes what the controller does anyway.
    const cpu = async (): Promise<number> =>
      parseInt(await readFile(`/proc/${app.controllerPid()}/schedstat`, 'utf8')) / 1e6;
    const before = await cpu();
    for (let poll = 0; poll < POLLS; poll++) await app.status();
    const cost = ((await cpu()) - before) / POLLS;
    t.diagnostic(`${cost.toFixed(2)} ms of CPU for a poll`);
    assert.ok(cost < 20);
  });

  await t.test('a user is found', async () => {
    await show(page, 'Sessions');
    await findUser(page, ALICE);
    const { owner } = JSON.parse((await app.must('explain', ALICE, '--json')).stdout) as { owner: string };
    await page.locator(`[data-fact=Owner]:text-is("${owner}")`).waitFor();
  });

  await t.test('a killed instance disappears and returns', async () => {
    await show(page, 'Overview');
    const ready = page.locator('[data-instance=login-1][data-state=ready]');
    await ready.waitFor();
    await app.write(HOLD_FILE, '');
    killNow(app.pids()['login-1'] ?? assert.fail('login-1 does not run'));
    await ready.waitFor({ state: 'detached' });
    await page.getByText('1 of 2 ready').filter({ visible: true }).first().waitFor();
    await rm(join(app.path, HOLD_FILE));
    await ready.waitFor();
  });

  await t.test('a log line with markup stays text', async () => {
    await show(page, 'Logs');
    await page.getByLabel('Search the logs').fill('<b>BOLD');
    await page.getByText(MARKUP).first().waitFor();
    assert.equal(await page.locator('.log img, .log b').count(), 0);
    assert.equal(await page.locator('.line').filter({ hasNotText: MARKUP }).count(), 0);
  });

  await t.test('a service is scaled and restarted after a preview', async () => {
    await show(page, 'Overview');
    const dialog = page.getByRole('dialog');
    await page.getByRole('button', { name: 'Scale login' }).click();
    await dialog.getByText('Scale login from 2 to 3 instances').waitFor();
    assert.equal((await app.status()).services[0]?.wanted, 2);
    await dialog.getByRole('button', { name: 'Scale' }).click();
    await page.getByText('3 of 3 ready').first().waitFor();
    await page.getByRole('button', { name: 'Restart community' }).click();
    await dialog.getByRole('button', { name: 'Restart' }).click();
    await page.locator('[data-instance=community-3]').waitFor();
  });

  await t.test('the restart of a service with handoff shows no problem', async () => {
    let isRestarting = true;
    const restart = app.must('restart', 'login').finally(() => (isRestarting = false));
    const red: string[] = [];
    await until('it has restarted', 120_000, async () => {
      red.push(...(await page.locator('main .state.bad').allInnerTexts()));
      return !isRestarting;
    });
    await restart;
    assert.deepEqual(red, []);
  });

  await t.test('a failover appears on the timeline', async () => {
    await show(page, 'Traffic');
    await killPrimary(app);
    await page.locator('.lane [data-kind=failover]').first().waitFor();
  });

  await t.test('the primary is switched over after a preview', async () => {
    await show(page, 'Database');
    await until(
      'there is a standby again',
      60_000,
      async () => (await app.run(['database', 'status'])).code === 0,
    );
    await page.getByText('safe', { exact: true }).waitFor();
    await page.getByRole('button', { name: 'Switch over' }).click();
    const dialog = page.getByRole('dialog');
    const title = await dialog.getByText('Switch over from').innerText();
    await dialog.getByRole('button', { name: 'Switch over' }).click();
    const effects = new Set<string>();
    await until('the standby is the primary', 60_000, async () => {
      for (const { effect } of problemsOf(await app.status())) if (effect !== undefined) effects.add(effect);
      return (await page.locator(`[data-member=${title.split(' ').at(-1)}][data-role=primary]`).count()) > 0;
    });
    assert.deepEqual([...effects], [], 'neither the database nor the ledger has an outage');
    await dialog.waitFor({ state: 'detached' });
  });

  await t.test('axe-core finds nothing in any view', async () => {
    for (const view of VIEW_NAMES) {
      await show(page, view);
      await assertAccessible(page, view);
    }
  });

  assert.deepEqual(opened.errors, []);
  command.signal('SIGINT');
  assert.equal((await command.result).code, 0);
  await page.getByText('holdfast dashboard does not respond').first().waitFor();
});
