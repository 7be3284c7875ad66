/** Incidents that are noticed, understood and ended from the dashboard alone, on either platform. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { parse, stringify } from 'yaml';
import { inBucket } from '@holdfast/backup/testing/shop';
import type { S3Server } from '@holdfast/backup/testing/s3-server';
import { problemsOf, type AppStatus } from '@holdfast/engine/status';
import { until } from '@holdfast/testing/until';
import { openPage } from '@holdfast/testing/browser';
import type { AppFolder, Result } from '@holdfast/machine/testing/app-folder';
import { assertSound, findUser, show } from '@holdfast/dashboard/testing/browser';
import { startDashboard } from './running-example.ts';

const WITHIN = 120_000;
const LOOKUP = 'SELECT COUNT(note) AS `<b>orders</b>` FROM orders WHERE customer = ?';

/** It looks orders up at `/orders`, and runs any statement at `/sql?on=CONNECTION&run=SQL`. */
const SERVER = `const mysql = require(process.env.DRIVER);
const pool = mysql.createPool(process.env.DATABASE_URL), named = {};
async function respond({ pathname, searchParams: query }) {
  if (pathname === '/orders') return (await pool.query(${JSON.stringify(LOOKUP)}, ['customer-7']))[0];
  if (pathname !== '/sql') return {};
  named[query.get('on')] ??= (await mysql.createConnection(process.env.DATABASE_URL)).on('error', () => {});
  return (await named[query.get('on')].query(query.get('run')))[0];
}
process.once('SIGTERM', () => process.exit());
require('node:http').createServer((request, response) => respond(new URL(request.url, 'http://web')).then(
  (rows) => response.end(JSON.stringify(rows)),
  (error) => response.writeHead(500).end(error.message),
)).listen(process.env.PORT, process.env.HOST);
`;

export const FILES = {
  'server.cjs': SERVER,
  'migrations/V1__orders.sql': `CREATE TABLE orders (id INT PRIMARY KEY, customer VARCHAR(40), note VARCHAR(40), KEY customer (customer));
INSERT INTO orders SELECT seq, CONCAT('customer-', seq % 1000), 'note' FROM seq_1_to_50000;\n`,
};

export interface ShopOptions {
  readonly topology: string;
  readonly s3: S3Server;
  /** How each service starts. */
  readonly web: object;
  readonly notes: object;
  /** The path of `mysql2/promise`. */
  readonly driver: string;
  readonly router?: object;
  readonly backup?: object;
}

export function shopFile({ topology, s3, web, notes, driver, router, backup }: ShopOptions): string {
  const env = { DRIVER: { value: driver }, VERSION: { value: 'first' } };
  const stateful = { key: { header: 'x-user' }, handoff: true };
  return stringify({
    name: 'shop',
    services: {
      web: { ...web, env, instances: { min: 1 }, rollout: { steps: [10, 50], hold: '10m' } },
      notes: { ...notes, stateful, health: { ready: '/ready' } },
    },
    routes: { '/': 'web', '/append': 'notes' },
    router,
    database: { topology, instances: 3, memory: '32Mi', storage: '512Mi' },
    migrations: { path: './migrations' },
    backup: { ...(parse(`{ ${inBucket(s3)} }`) as object), ...backup },
  });
}

export interface Shop {
  readonly folder: AppFolder;
  readonly url: string;
  readonly s3: S3Server;
  /** The flags that point a command at it. */
  readonly flags: readonly string[];
  /** The command that releases the folder. */
  readonly release: readonly string[];
  /** Sends a signal to all processes of a database server. */
  signal(server: string, signal: NodeJS.Signals): Promise<void>;
}

interface Visit {
  readonly shop: Shop;
  readonly page: Page;
  readonly t: TestContext;
}

export async function goThroughIncidents(t: TestContext, shop: Shop): Promise<void> {
  const { command, link } = await startDashboard(shop.folder, '--actions', ...shop.flags);
  await using opened = await openPage(link);
  const { page } = opened;
  page.setDefaultTimeout(WITHIN);
  for (const [name, incident] of Object.entries(INCIDENTS))
    await t.test(name, async (own) => {
      await page.keyboard.press('Escape');
      await show(page, 'Overview');
      await incident({ shop, page, t: own }).catch(async (cause: unknown) => {
        throw new Error(`the page shows:\n${await page.locator('body').innerText()}`, { cause });
      });
    });
  // While the database is down, the requests for its activity fail.
  assert.deepEqual(
    opened.errors.filter((text) => !/\b502\b/.test(text)),
    [],
  );
  command.signal('SIGINT');
  await command.result;
}

const INCIDENTS: Readonly<Record<string, (visit: Visit) => Promise<void>>> = {
  'a release that drops an index is traced to its statement': droppedIndex,
  'a connection that blocks another is shown, and killed': blockedConnection,
  'a lookup says whether the user has a session': userLookup,
  "a search finds the controller's lines": logSearch,
  'a failing backup is not called ready, and its command shows why': failingBackup,
  'maintenance is in the header': maintenance,
  'a canary is promoted and aborted from its card': steeredCanary,
  'a switchover is called neither an outage nor a failover': switchover,
  'an outage says what happened, and that waiting is not enough': outage,
};

function run({ folder, flags }: Shop, ...words: string[]): Promise<Result> {
  return folder.run([...words, ...flags], 240_000);
}

/** Runs the command of a problem as it is shown. */
async function runShown({ shop, page }: Visit, kind: string): Promise<string> {
  const shown = await page.locator(`[data-problem=${kind}] code`).first().innerText();
  const { stdout, stderr } = await shop.folder.run(shown.split(' ').slice(1));
  return stdout + stderr;
}

async function get({ url }: Shop, path: string): Promise<string> {
  return (await fetch(new URL(path, url))).text();
}

async function confirm(page: Page, button: string, title: string | RegExp): Promise<void> {
  await page.getByRole('button', { name: button, exact: true }).click();
  await page.getByRole('dialog').getByRole('heading', { name: title }).waitFor();
  await page.locator('dialog .primary:focus').waitFor();
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
}

async function header(page: Page, state: string): Promise<void> {
  await page.locator('.connection').getByText(state, { exact: true }).waitFor();
}

async function droppedIndex({ shop, page, t }: Visit): Promise<void> {
  const browseUntil = (selector: string): Promise<void> =>
    until(`the page has ${selector}`, WITHIN, async () => {
      await get(shop, '/orders');
      return (await page.locator(selector).count()) > 0;
    });
  await show(page, 'Queries');
  await browseUntil('[data-query]:has-text("FROM orders")');
  await page.getByRole('button', { name: LOOKUP }).click();
  await browseUntil('[data-plan]:has-text("index customer")');
  await page.getByRole('button', { name: LOOKUP }).click();
  await show(page, 'Overview');

  await shop.folder.write('migrations/V2__no_index.sql', 'ALTER TABLE orders DROP INDEX customer;\n');
  const { code, stderr } = await run(shop, ...shop.release);
  assert.equal(code, 0, stderr);
  const released = performance.now();
  await browseUntil('[data-slower]:has-text("now a full scan")');
  t.diagnostic(`on the overview ${Math.round((performance.now() - released) / 1_000)} s after the release`);
  await assertSound(page, 'a slower statement');
  await page.getByRole('link', { name: 'Show its plan' }).first().click();
  await page.locator('[data-plan=Plan]').getByText('full scan').waitFor();
  await page.locator('[data-plan^=Before]').getByText('index customer').waitFor();
  assert.equal(await page.locator('[data-slower] .statement').first().innerText(), LOOKUP);
  await assertSound(page, 'its plan');
}

async function blockedConnection({ shop, page }: Visit): Promise<void> {
  const sql = (on: string, text: string): Promise<string> =>
    get(shop, `/sql?${new URLSearchParams({ on, run: text }).toString()}`);
  await sql('holder', 'BEGIN');
  await sql('holder', "UPDATE orders SET note = 'held' WHERE id = 7");
  const waiting = sql('waiter', "UPDATE orders SET note = 'waited' WHERE id = 7");
  await header(page, 'degraded');
  const status = await run(shop, 'status');
  assert.deepEqual([status.code, /holds up other statements/.test(status.stdout)], [1, true], status.stdout);
  await page.locator('[data-problem=lock]').getByRole('link', { name: 'Show the connections' }).click();
  const id = (await page.locator('[data-role=blocking]').getAttribute('data-connection')) ?? '';
  await page.locator('[data-role=blocked]').getByText(`a row lock in orders, held by ${id}`).waitFor();
  await assertSound(page, 'a blocked connection');
  await confirm(page, `Kill ${id}`, /^Kill connection .* of .*web/);
  assert.match(await waiting, /"affectedRows":1/);
  await header(page, 'ready');

  const shell = run(shop, 'database', 'shell', '--read', '-e', 'SELECT SLEEP(600)');
  const own = page.locator('[data-connection]', { has: page.getByText('shell', { exact: true }) });
  await confirm(page, `Kill ${await own.getAttribute('data-connection')}`, /of shell$/);
  await shell;
}

async function userLookup({ shop, page }: Visit): Promise<void> {
  const response = await fetch(new URL('/append?n=1', shop.url), {
    method: 'POST',
    headers: { 'x-user': 'ann' },
  });
  assert.equal(await response.text(), '[1]');
  await show(page, 'Sessions');
  await findUser(page, 'ann ');
  await page.locator('[data-fact=Session]:text-is("yes")').waitFor();
  await page.getByText('the header x-user').waitFor();
  await findUser(page, 'nobody');
  await page.locator('[data-fact=Session]:text-is("none")').waitFor();
  assert.equal(await page.getByText('Served by').count(), 0);
  await assertSound(page, 'a user without a session');
  assert.match((await run(shop, 'explain', 'nobody')).stdout, /^nobody has no session/);
}

async function logSearch({ page }: Visit): Promise<void> {
  await show(page, 'Logs');
  await page.getByLabel('Search the logs').fill('controller');
  const own = page.locator('.line > :first-child', { hasText: 'controller' }).first();
  await own.waitFor();
  await page.getByRole('button', { name: 'Load older lines' }).click();
  await page.getByText('For more, use').waitFor();
  await own.waitFor();
  await assertSound(page, 'older lines');
}

async function failingBackup(visit: Visit): Promise<void> {
  const { shop, page } = visit;
  await show(page, 'Database');
  await page.getByText('holdfast backup key').waitFor();
  const newest = await page.locator('.window code').last().innerText();
  assert.match(newest, /^\d{4}-\d\d-\d\dT[\d:.]+Z$/);
  await show(page, 'Overview');
  shop.s3.behaviour = 'away';
  try {
    await get(shop, '/sql?on=writer&run=DELETE FROM orders WHERE id = 1');
    await page.locator('[data-problem=backup]').getByText('cannot be reached').waitFor();
    await header(page, 'degraded');
    assert.match(await runShown(visit, 'backup'), /cannot be reached/);
    await assertSound(page, 'a failing backup');
  } finally {
    shop.s3.behaviour = 'correct';
  }
}

async function maintenance({ shop, page }: Visit): Promise<void> {
  assert.equal((await run(shop, 'maintenance', 'on')).code, 0);
  await header(page, 'maintenance');
  await assertSound(page, 'maintenance');
  assert.equal((await run(shop, 'maintenance', 'off')).code, 0);
  await page.locator('.connection').getByText('maintenance').waitFor({ state: 'detached' });
  for (const text of ['turned on', 'turned off'])
    await page.locator('.events [data-kind=maintenance]', { hasText: text }).waitFor();
}

async function steeredCanary({ shop, page }: Visit): Promise<void> {
  const step = (share: number): Promise<void> =>
    page.locator(`[aria-current=step]:text-is("${share} %")`).waitFor();
  await shop.folder.edit('value: first', 'value: second');
  const release = run(shop, ...shop.release);
  await step(10);
  await page.locator('[data-fact="Time left"]').waitFor();
  await page.getByText('1 old and 1 new ready').waitFor();
  assert.equal(await page.locator('[data-instance] .new').count(), 1);
  await confirm(page, 'Promote', 'from 10 % to 50 %');
  await step(50);
  await assertSound(page, 'a canary');
  await confirm(page, 'Abort', 'Abort the canary of web');
  assert.equal((await release).code, 1);
  await page
    .locator('[data-problem=release]')
    .getByText(/holdfast (up|deploy|rollback)/)
    .waitFor();
  await page.getByText('1 of 1 ready · stateless').waitFor();
  await assertSound(page, 'an aborted canary');

  // Restart must do what its preview says: a machine tries the release again, and a cluster replaces the old version's pod.
  const instance = page.locator('[data-node="service web"] [data-state=ready]').last();
  const before = await instance.getAttribute('data-instance');
  await confirm(page, 'Restart web', 'Restart web');
  await until(
    'there is a new instance',
    WITHIN,
    async () => (await instance.getAttribute('data-instance')) !== before,
  );
  if (shop.flags.length > 0) {
    await shop.folder.edit('value: second', 'value: first');
    assert.equal((await run(shop, ...shop.release)).code, 0);
  } else {
    await step(10);
    await confirm(page, 'Promote to all', 'from 10 % to 100 %');
  }
  await header(page, 'ready');
}

async function switchover({ shop, page }: Visit): Promise<void> {
  await show(page, 'Database');
  await page.getByText('safe', { exact: true }).waitFor();
  // The page polls too rarely to see every state, so the status is sampled too.
  let isSwitching = true;
  const effects = new Set<string>();
  const sampling = until('the switchover is over', WITHIN, async () => {
    const { stdout } = await run(shop, 'status', '--json');
    for (const { effect } of problemsOf(JSON.parse(stdout) as AppStatus))
      if (effect !== undefined) effects.add(effect);
    return !isSwitching;
  });
  await confirm(page, 'Switch over', 'Switch over from').finally(() => (isSwitching = false));
  await sampling;
  assert.deepEqual([...effects], []);
  await page.getByRole('status').getByText('The switchover is complete.').waitFor();
  await page.locator('.card:focus', { hasText: 'Servers' }).waitFor();
  await show(page, 'Logs');
  await page.getByLabel('Search the logs').fill('switchover');
  await page.locator('.line', { hasText: 'in a switchover' }).first().waitFor();
  await page.getByLabel('Search the logs').fill('');
  await show(page, 'Overview');
  await page.locator('.events [data-kind=switchover]').waitFor();
  assert.equal(await page.locator('.events :is([data-kind=failover], [data-kind=server-down])').count(), 0);
}

async function outage(visit: Visit): Promise<void> {
  const { shop, page } = visit;
  await show(page, 'Database');
  await page.getByText('safe', { exact: true }).waitFor();
  const rows = await page.locator('[data-member]').all();
  const servers = await Promise.all(rows.map(async (row) => (await row.getAttribute('data-member')) ?? ''));
  const primary = (await page.locator('[data-member][data-role=primary]').getAttribute('data-member')) ?? '';
  const others = servers.filter((id) => id !== primary);
  for (const id of others) await shop.signal(id, 'SIGSTOP');
  try {
    await shop.signal(primary, 'SIGKILL');
    await header(page, 'outage');
    await page
      .locator('.banner')
      .getByText(`Act: bring back ${others.join(' and ')}.`)
      .waitFor();
    for (const id of others) await page.locator(`[data-member=${id}] .state.bad`).waitFor();
    assert.equal(await page.getByText('failed now').count(), 0);
    assert.equal(await page.getByRole('button', { name: 'Switch over' }).count(), 0);
    await assertSound(page, 'an outage in the database view');
    await page.getByRole('link', { name: 'What happened' }).click();
    await page.locator('.events [data-kind=server-down]', { hasText: 'the primary went down' }).waitFor();
    await assertSound(page, 'an outage');
    const output = await runShown(visit, 'database-down');
    visit.t.diagnostic(output);
    assert.match(output, /does not respond/);
    const advice = await page.locator('[data-problem=database-down] .advice').innerText();
    const advised = /holdfast (logs .*)$/.exec(advice)?.[1] ?? assert.fail(advice);
    assert.equal((await shop.folder.run(advised.split(' '))).code, 0);
  } finally {
    for (const id of others) await shop.signal(id, 'SIGCONT');
  }
  await page.locator('[data-problem=database-down]').waitFor({ state: 'detached' });
}
