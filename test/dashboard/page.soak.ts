/** The dashboard's page in Chromium, over a fake application. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { loadAssets } from '../../src/dashboard/assets.ts';
import { openPage } from '../example/browser.ts';
import { OUTAGE } from '../support/statuses.ts';
import { assertAccessible, findUser, show, VIEW_NAMES } from './browser.ts';
import { FakeApplication } from './fake-application.ts';

test('the page is under 150 KB compressed', async (t) => {
  const bytes = Object.values(await loadAssets()).reduce((sum, text) => sum + gzipSync(text).length, 0);
  t.diagnostic(`${bytes} bytes`);
  assert.ok(bytes < 150_000);
});

test('every view is accessible in the dark and on a phone, and the page recovers from an outage', async () => {
  const fake = new FakeApplication();
  fake.changeInstance({ state: 'dead', problem: '<b>exit code 1</b>' });
  fake.diverge('shop.<u>orders</u>');
  await using dashboard = await fake.serve({ allowsActions: true });
  await using opened = await openPage(dashboard.link);
  const { page } = opened;
  await page.getByText('<b>exit code 1</b>').waitFor();
  assert.doesNotMatch(page.url(), /token/);
  await page.getByRole('button', { name: 'Scale cart' }).press('Enter');
  await page.getByText('holdfast scale cart=4').waitFor();
  await assertAccessible(page, 'the preview');
  await page.keyboard.press('Escape');
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.setViewportSize({ width: 360, height: 740 });
  for (const view of VIEW_NAMES) {
    await show(page, view);
    if (view === 'Sessions') await findUser(page, '<i>alice</i>');
    if (view === 'Database') await page.getByRole('cell', { name: 'shop.<u>orders</u>' }).waitFor();
    if (view === 'Logs') await page.getByLabel('Search the logs').fill('/cart/499');
    await assertAccessible(page, view);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 360, view);
  }
  await page.getByRole('link', { name: 'Logs' }).press('1');
  await page.locator('.diagram').waitFor();
  assert.deepEqual([opened.errors, fake.changes], [[], []]);

  fake.failure = new Error('the controller has exited');
  await page.locator('.outage').getByText('the controller has exited').waitFor();
  assert.equal(await page.locator('[data-instance]').count(), 6);
  assert.equal(await page.getByRole('button', { name: 'Scale cart' }).count(), 0);
  await assertAccessible(page, 'disconnected');
  fake.failure = undefined;
  await page.locator('.outage').waitFor({ state: 'detached' });

  fake.status = OUTAGE;
  const cause = page.locator('.problems > li:first-child[data-problem=database-down]');
  await cause.locator('.state.bad').waitFor();
  await page.locator('[data-node=database].is-bad').waitFor();
  assert.equal(await page.getByText('at frame30').isVisible(), false);
  await cause.getByText('4 symptoms').click();
  await cause.getByText('worker-1: dead').click();
  await cause.getByText('at frame30').waitFor();
  await assertAccessible(page, 'a database outage');

  const site = { role: 'replica', state: 'following', rowsUntil: 1, pending: 2 };
  fake.status = { ...OUTAGE, backup: { state: 'ready', to: 's3://backups', site } };
  await page.getByText('replica site, following').waitFor();
  await show(page, 'Database');
  await page.getByText('2 transactions to apply').waitFor();
  await assertAccessible(page, 'a replica site');
});

test('the page follows 100 services with 1,000 instances', async (t) => {
  const fake = new FakeApplication(
    Array.from({ length: 100 }, (_, n) => `service${n}`),
    10,
  );
  await using dashboard = await fake.serve();
  await using opened = await openPage(dashboard.link);
  const { page } = opened;
  await show(page, 'Overview');
  assert.equal(await page.locator('[data-instance]').count(), 1_000);
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  fake.changeInstance({ state: 'dead', problem: 'exit code 1' });
  await page.getByText('holdfast logs service0-10').waitFor();
  const { metrics } = await session.send('Performance.getMetrics');
  t.diagnostic(
    `CPU seconds until a change was shown: ${metrics.find(({ name }) => name === 'TaskDuration')?.value}`,
  );
  for (const view of VIEW_NAMES) await show(page, view);
  assert.deepEqual(opened.errors, []);
});
