/** The example's page on a phone, without a connection, during maintenance, and with one member after another. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { openPage } from '@holdfast/testing/browser';
import { exampleApp } from './example-app.ts';

test("the example's page", async (t) => {
  await using app = await exampleApp();
  await app.must('up', '--detach');
  await using opened = await openPage((await app.status()).url ?? '');
  const { page } = opened;
  await page.setViewportSize({ width: 390, height: 600 });
  const logIn = async (name: string): Promise<void> => {
    await page.getByRole('button', { name }).click();
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.locator('#member-view').waitFor();
  };
  const fill = async (amount: string): Promise<void> => {
    await page.getByLabel('To', { exact: true }).fill('alice@example.org');
    await page.getByLabel('Amount').fill(amount);
    await page.getByLabel('What for').fill('a secret');
  };
  await logIn('Carol');
  await page.locator('#balance', { hasText: '100.00' }).waitFor();

  await t.test('says in view, and in its own unit, that an amount is too small', async () => {
    await fill('0');
    await page.getByRole('button', { name: 'Pay' }).click();
    const box = await page.getByText('The amount must be from 0.01').boundingBox();
    assert.ok((await page.evaluate<number>('scrollY')) > 100, 'the form is further down');
    assert.ok(box !== null && box.y >= 0 && box.y + box.height <= 600, JSON.stringify(box));
  });

  await t.test('sends a payment once when the connection is back', async () => {
    await page.context().setOffline(true);
    await fill('1');
    await page.getByRole('button', { name: 'Pay' }).click();
    await page.getByText('The payment is sent when it is back').waitFor();
    await page.context().setOffline(false);
    await page.locator('#balance', { hasText: '99.00' }).waitFor();
    assert.equal(await page.locator('#transfers li').count(), 1);
  });

  await t.test('shows nothing of a member to the next one', async () => {
    await fill('2');
    await page.getByRole('button', { name: 'Log out' }).click();
    await page.locator('#log-in-view').waitFor();
    const balance = Promise.withResolvers<void>();
    await page.route('**/balance', (route) => balance.promise.then(() => route.continue()));
    await logIn('Bob');
    const fields = await Promise.all(['#to', '#amount', '#memo'].map((id) => page.inputValue(id)));
    const shown = [await page.innerText('#balance'), await page.innerText('#transfers')];
    assert.deepEqual([...fields, ...shown], ['', '', '', '–', '']);
    balance.resolve();
    await page.locator('#balance', { hasText: '100.00' }).waitFor();
  });

  const pay = async (amount: string): Promise<void> => {
    await fill(amount);
    await page.getByRole('button', { name: 'Pay' }).click();
  };

  await t.test('does not confirm a payment that hangs, and keeps what is typed meanwhile', async () => {
    await pay('2');
    await page.getByText('Paid 2.00 to Alice').waitFor();
    const response = Promise.withResolvers<void>();
    await page.route('**/transfers', (route) => response.promise.then(() => route.continue()));
    await pay('3');
    await page.locator('#notice', { hasText: 'Paying 3.00 to Alice' }).waitFor();
    await page.getByLabel('Amount').fill('4');
    response.resolve();
    await page.getByText('Paid 3.00 to Alice').waitFor();
    assert.equal(await page.inputValue('#amount'), '4');
  });

  await t.test('pays soon after maintenance has ended, although its page asks for minutes', async () => {
    await app.must('maintenance', 'on');
    await pay('5');
    await page.getByText('(503). The payment is sent when it is back').waitFor();
    await app.must('maintenance', 'off');
    await page.locator('#balance', { hasText: '90.00' }).waitFor();
  });

  for (const where of ['this tab', 'a copy of this tab'])
    await t.test(`never sends a payment after its member has logged out in ${where}`, async () => {
      const [copy] = await Promise.all([page.waitForEvent('popup'), page.evaluate('void open("/")')]);
      await copy.locator('#member-view').waitFor();
      await app.must('maintenance', 'on');
      await pay('7');
      await page.getByText('The payment is sent when it is back').waitFor();
      await (where === 'this tab' ? page : copy).getByRole('button', { name: 'Log out' }).click();
      await page.getByText('Your payment was not confirmed, and is not sent again').waitFor();
      await app.must('maintenance', 'off');
      await logIn('Bob');
      // A refresh comes less often than a retry would.
      await page.locator('#calls:text-is("3")').waitFor();
      assert.equal(await page.innerText('#balance'), '90.00');
      await copy.close();
    });

  await t.test('loads a script whose name has the hash of its content', async () => {
    const script = new URL((await page.locator('script').getAttribute('src')) ?? '', page.url());
    const digest = hash('sha256', await (await fetch(script)).text());
    assert.equal(script.pathname, `/assets/page-${digest.slice(0, 10)}.js`);
    assert.equal((await fetch(new URL('page-0123456789.js', script))).status, 404);
  });
});
