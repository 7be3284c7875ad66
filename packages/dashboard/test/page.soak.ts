/** The dashboard's page in Chromium, over a fake application. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { loadAssets } from '../src/assets.ts';
import { until } from '@holdfast/testing/until';
import { openPage } from '@holdfast/testing/browser';
import { OUTAGE } from '@holdfast/engine/testing/statuses';
import { assertAccessible, assertSound, findUser, show, VIEW_NAMES } from './browser.ts';
import { CANARY, FakeApplication, MARKUP_STATEMENT } from './fake-application.ts';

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

test('the page keeps to what it knows, and to what was typed', async (t) => {
  const fake = new FakeApplication();
  await using dashboard = await fake.serve({ allowsActions: true });
  await using opened = await openPage(`${dashboard.link}#traffic`);
  const { page } = opened;

  await t.test('the database is not asked for its activity in a view that does not show it', async () => {
    await page.locator('.plot canvas').first().waitFor();
    await show(page, 'Sessions');
    assert.equal(fake.activityPolls, 0);
  });

  await t.test(
    'a slower statement is named above the ranking by time, and statements stay text',
    async () => {
      await show(page, 'Overview');
      await page.getByRole('link', { name: 'Show its plan' }).click();
      await page.locator('[data-plan^=Before]').waitFor();
      assert.equal(await page.locator('[data-slower] .statement').innerText(), MARKUP_STATEMENT);
      assert.equal(await page.locator('[data-query]').first().getAttribute('data-query'), 'fast');
      assert.equal(await page.locator('main img').count(), 0);
      await assertSound(page, 'statements');
      await show(page, 'Database');
      await page.locator('[data-role=blocked]').getByText(MARKUP_STATEMENT).waitFor();
      assert.equal(await page.locator('main img').count(), 0);
    },
  );

  await t.test('a kill is confirmed, and the focus stays in its card', async () => {
    await page.locator('[data-connection="7"]').getByText('blocks 2 connections').waitFor();
    await page.getByRole('button', { name: 'Kill 7' }).click();
    await page.getByText('2 connections wait for it').waitFor();
    await page.locator('dialog .primary').click();
    await page.getByRole('status').getByText('Connection 7 has ended.').waitFor();
    await page.locator('[data-connection="7"]').waitFor({ state: 'detached' });
    await page.locator('.card:focus', { hasText: 'Blocked and long-running' }).waitFor();
    await page.getByText(/^\d+ \w+ \d{4}, [\d:]{8}, 3 h.* ago$/).waitFor();
    await assertSound(page, 'a confirmation');
  });

  await t.test('a preview that is out of date can be repeated', async () => {
    await show(page, 'Overview');
    await page.getByRole('button', { name: 'Scale cart' }).click();
    await page.getByText('Scale cart from 3 to 4').waitFor();
    const before = fake.status;
    fake.status = { ...before, services: before.services.map((one) => ({ ...one, wanted: 2 })) };
    await page.locator('dialog .primary').click();
    await page.getByText('has changed since the preview').waitFor();
    await page.getByRole('button', { name: 'Try again' }).click();
    await page.getByText('Scale cart from 2 to 4').waitFor();
    await page.keyboard.press('Escape');
    fake.status = before;
  });

  await t.test('a search outlasts a change of view, and reaches older lines', async () => {
    await show(page, 'Logs');
    await page.getByLabel('Search the logs').fill('older');
    await show(page, 'Overview');
    await page.getByRole('link', { name: 'Logs' }).click();
    await page.getByText('None of these lines matches').waitFor();
    await page.getByLabel('Search the logs').press('Enter');
    await page.getByText('an older line').waitFor();
  });

  await t.test('a count that is none gets a sentence, and Enter confirms only a valid one', async () => {
    await show(page, 'Overview');
    await page.getByRole('button', { name: 'Scale cart' }).click();
    const count = page.getByRole('spinbutton');
    for (const typed of ['-1', '', '2.5']) {
      await count.fill(typed);
      await page.getByText('Enter the number of instances as a whole number').waitFor();
      await count.press('Enter');
    }
    await count.fill('5');
    await page.getByText('holdfast scale cart=5').waitFor();
    await count.press('Enter');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    assert.deepEqual(fake.changes, [{ cart: 5 }]);
  });

  await t.test('the header says how old the state is while a poll hangs', async () => {
    const delay = Promise.withResolvers<void>();
    fake.delay = delay.promise;
    await page
      .locator('.age')
      .getByText(/^\d+ s old$/)
      .waitFor();
    delay.resolve();
    await page.locator('.age').waitFor({ state: 'detached' });
  });

  await t.test('a single sample is drawn', async () => {
    fake.hasOneSample = true;
    await show(page, 'Traffic');
    await page.getByText('peak 148').first().waitFor();
    // Nothing else in the chart has the accent's full colour.
    const isDrawn = `(() => {
      const canvas = document.querySelector('.chart.requests canvas');
      const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
      return data.some((red, at) => at % 4 === 0 && red === 0x4f && data[at + 2] === 0xd5 && data[at + 3] === 255);
    })()`;
    await until('there is a point', 15_000, () => page.evaluate<boolean>(isDrawn));
    await assertSound(page, 'one sample');
    fake.hasOneSample = false;
  });

  await t.test('on a phone, a restarting service stays in view, and large text fits', async () => {
    const waiting = ['cart', 'cart-1', 'cart-2', 'cart-3', 'cart'].map((part) => ({
      part,
      reason: 'it is being replaced',
    }));
    fake.status = { ...fake.status, state: 'changing', waiting };
    fake.hasSlowerStatement = false;
    await show(page, 'Overview');
    await page.getByText('4 more').waitFor();
    await page.locator('[data-slower]').waitFor({ state: 'detached' });
    await assertSound(page, 'a restart');
    await page.setViewportSize({ width: 390, height: 660 });
    const { y = Infinity, height = 0 } =
      (await page.locator('[data-node="service cart"]').boundingBox()) ?? {};
    assert.ok(y + height < 660, `it ends at ${y + height}`);
    fake.setCanary(CANARY);
    await page.getByRole('button', { name: 'Abort' }).waitFor();
    await page.evaluate('document.documentElement.style.fontSize = "200%"');
    await assertSound(page, 'large text');
  });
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
