/**
 * Releases a column rename in the example under load. The new column is added, both versions work with both columns,
 * and the old one is dropped when no instance of the old version is left.
 */
import assert from 'node:assert/strict';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { assertUnharmed, crew, membersSql, PASSWORD } from '../../kubernetes/support/members.ts';
import { query } from '../services/application-database.ts';
import { statusWhen } from '@holdfast/machine/testing/running-services';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { openPage } from '@holdfast/testing/browser';
import { exampleApp } from './example-app.ts';
import { PaymentLoad } from './payment-load.ts';
import { logIn, SessionLoad } from './session-load.ts';
import { BETWEEN, CHANGED_CODE, codeOfBoth, RELEASE_FILES } from './version-before.ts';

const MEMBERS = 20;
/** A member makes two requests in this many ms. */
const THINK = 500;
const LOOK_INTERVAL = 5;

test('a release with an expand and a contract fails no request', async (t) => {
  await using app = await exampleApp();
  const code = await codeOfBoth();
  for (const file of RELEASE_FILES) await rename(join(app.path, 'migrations', file), join(app.path, file));
  await app.write(CHANGED_CODE, code.before);
  await app.write(`migrations/${BETWEEN}__more.sql`, membersSql(MEMBERS));
  await app.must('up', '--detach');
  const { url } = await app.status();
  assert.ok(url);
  const sessions = await logIn(url, crew(0, MEMBERS), PASSWORD);
  const members = new SessionLoad({ url, sessions: sessions.slice(MEMBERS / 2), think: THINK });
  const payers = new PaymentLoad({ url, sessions: sessions.slice(0, MEMBERS / 2), think: THINK });
  t.after(() => Promise.all([members.end(), payers.end()]));
  await eventually('they pay', () => payers.paid.length >= MEMBERS);

  const watch = watchOld(app);
  await app.write(CHANGED_CODE, code.after);
  for (const file of RELEASE_FILES) await rename(join(app.path, file), join(app.path, 'migrations', file));
  await app.must('up', '--detach');
  await statusWhen(
    app,
    'the contract is applied',
    ({ migrations }) => migrations.contract?.state === 'applied',
  );
  const paid = payers.paid.length;
  await eventually('they pay on', () => payers.paid.length >= paid + MEMBERS);
  await Promise.all([members.end(), payers.end()]);
  const lastSeen = await watch.end();

  assert.deepEqual(payers.failed, []);
  assertUnharmed(members);
  const words = await query(
    app,
    "SELECT purpose FROM transfers WHERE purpose LIKE 'payment %' ORDER BY purpose",
  );
  assert.deepEqual(
    words.map(({ purpose }) => purpose as unknown),
    payers.paid.toSorted(),
    'every payment is there once, with its words',
  );
  const [contract] = await query(
    app,
    "SELECT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', started_at) / 1000 AS begun FROM holdfast_migration WHERE version = '6' AND statement = 1",
  );
  const ahead = Number(contract?.['begun']) - lastSeen;
  assert.ok(ahead >= 0, `the contract began ${-ahead} ms before the last old instance had ended`);
  t.diagnostic(
    `${payers.paid.length} payments, ${members.answered} other answers; contract ${ahead} ms after the last old instance`,
  );
  await t.test('its page works in a browser', () => inTheBrowser(url));
});

/** Keeps checking whether any of the current instances is still running. */
function watchOld(app: AppFolder): { end(): Promise<number> } {
  const old = Object.entries(app.pids()).flatMap(([id, pid]) =>
    /^(?:login|community)-/.test(id) ? [pid] : [],
  );
  assert.equal(old.length, 4);
  const end = new AbortController();
  let lastSeen = 0;
  const watching = (async (): Promise<void> => {
    while (!end.signal.aborted) {
      if (old.some(isAlive)) lastSeen = Date.now();
      await sleep(LOOK_INTERVAL);
    }
  })();
  return {
    async end() {
      end.abort();
      await watching;
      assert.ok(!old.some(isAlive), 'every instance was replaced');
      return lastSeen;
    },
  };
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** Alice logs in on the page, pays Bob 1.00, sees who answers, and is still there after a reload. */
async function inTheBrowser(url: string): Promise<void> {
  await using opened = await openPage(url);
  const { page, errors } = opened;
  await page.getByLabel('E-mail').first().fill('alice@example.org');
  await page.getByLabel('Password', { exact: true }).fill(PASSWORD);
  await page.getByRole('button', { name: 'Log in' }).click();
  await page.locator('#balance', { hasText: '100.00' }).waitFor();
  const instance = await page.locator('#login-instance').textContent();
  assert.match(String(instance), /^login-\d+$/);
  assert.match(String(await page.locator('#community-instance').textContent()), /^community-\d+$/);

  await page.getByLabel('To', { exact: true }).fill('bob@example.org');
  await page.getByLabel('Amount').fill('1.00');
  await page.getByLabel('What for').fill('<b>bread & butter</b>');
  await page.getByRole('button', { name: 'Pay' }).click();
  await page.locator('#balance', { hasText: '99.00' }).waitFor();
  await page.locator('#transfers .memo', { hasText: '<b>bread & butter</b>' }).waitFor();

  const calls = Number(await page.locator('#calls').textContent());
  await page.reload();
  await page.locator('#balance', { hasText: '99.00' }).waitFor();
  assert.equal(await page.locator('#login-instance').textContent(), instance, 'the session is where it was');
  assert.ok(Number(await page.locator('#calls').textContent()) > calls, 'and goes on counting');
  assert.deepEqual(errors, []);
}
