/** What `database top`, `kill` and `queries` promise, on either platform. The service is the fixture `querying`. */
import assert from 'node:assert/strict';
import { stringify } from 'yaml';
import type { Top } from '@holdfast/client/database';
import { changedQueries, type QueryRanking, type RankedQuery } from '@holdfast/sql-proxy/statistics';
import { until } from '@holdfast/testing/command';
import type { Result } from '@holdfast/machine/testing/app-folder';

export interface Release {
  readonly migrate?: string;
  readonly env?: Readonly<Record<string, object>>;
  readonly rollout?: object;
}

export interface Shop {
  readonly url: string;
  run(...words: string[]): Promise<Result>;
  release(release: Release): Promise<Result>;
  /** Receives the commands' output, for the manual. */
  readonly show: (text: string) => void;
}

const CREATE = `CREATE TABLE IF NOT EXISTS orders (id INT PRIMARY KEY, customer VARCHAR(40), note VARCHAR(40), KEY customer (customer));
  INSERT IGNORE INTO orders SELECT seq, CONCAT('customer-', seq % 1000), 'hunter' FROM seq_1_to_50000`;
const LOOKUP = 'SELECT COUNT(note) AS orders FROM orders WHERE customer = ?';

/** @param process how the service starts, and the command that runs the fixture */
export function shopFile(
  topology: string,
  { command, ...process }: Record<string, unknown>,
  release: Release = {},
): string {
  const { migrate = CREATE, env, rollout } = release;
  return stringify({
    name: 'shop',
    router: 'run' in process ? { port: 0 } : {},
    services: { web: { ...process, env, rollout, instances: { min: 1 } } },
    database: { topology, memory: '64Mi', storage: '512Mi' },
    migrations: { run: `MIGRATE="${migrate}" ${String(command)} migrate` },
  });
}

async function must(shop: Shop, ...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await shop.run(...words);
  assert.equal(code, 0, `${words.join(' ')}: ${stdout}${stderr}`);
  if (!words.includes('--json')) shop.show(`$ holdfast ${words.join(' ')}\n${stdout}`);
  return stdout;
}

const top = async (shop: Shop): Promise<Top> => JSON.parse(await must(shop, 'database', 'top', '--json'));
const ranking = async (shop: Shop): Promise<QueryRanking> =>
  JSON.parse(await must(shop, 'database', 'queries', '--json'));

async function sql({ url }: Shop, on: string, run: string): Promise<string> {
  return (await fetch(new URL(`/sql?${new URLSearchParams({ on, run }).toString()}`, url))).text();
}

async function browse({ url }: Shop, pages = 10): Promise<void> {
  for (let page = 0; page < pages; page++) {
    const response = await fetch(new URL('/orders', url), { signal: AbortSignal.timeout(60_000) });
    assert.equal(response.status, 200, await response.text());
  }
}

async function untilRanked(shop: Shop, isWanted: (query: RankedQuery) => boolean): Promise<QueryRanking> {
  let found: QueryRanking | undefined;
  await until(
    () => JSON.stringify(found),
    async () => {
      await browse(shop);
      return (found = await ranking(shop)).queries.some(isWanted);
    },
  );
  return found ?? assert.fail();
}

/** A row lock's holder is shown and ended, and a killed read is not run again. */
export async function blockerIsShownAndEnded(shop: Shop): Promise<void> {
  await sql(shop, 'holder', 'BEGIN');
  await sql(shop, 'holder', "UPDATE orders SET note = 'held hunter' WHERE id = 7");
  const waiting = sql(shop, 'waiter', "UPDATE orders SET customer = 'hunter' WHERE id = 7");
  await until('it waits', async () =>
    (await top(shop)).connections.some(({ waitsFor }) => waitsFor?.holders.length === 1),
  );
  const [holder = assert.fail(), waiter = assert.fail()] = (await top(shop)).connections;
  assert.deepEqual(
    [holder.owner, holder.state, holder.blocks],
    ['web', 'idle in a transaction', [waiter.id]],
  );
  assert.match(holder.instance ?? '', /web-/);
  assert.deepEqual(waiter.waitsFor, { lock: 'a row lock in orders', holders: [holder.id] });
  // The second in the queue waits for the holder too, and so does a reader, which has no transaction id.
  const queued = sql(shop, 'queued', 'SELECT id FROM orders WHERE id = 7 LOCK IN SHARE MODE');
  await until('both wait', async () => (await top(shop)).connections[0]?.blocks.length === 2);
  // The SQL proxy's own short connections may be listed too.
  const second = (await top(shop)).connections.find(({ statement }) => statement.endsWith('SHARE MODE'));
  assert.deepEqual(second?.waitsFor, waiter.waitsFor);
  const text = await must(shop, 'database', 'top');
  assert.doesNotMatch(text, /hunter/);
  await must(shop, 'database', 'kill', /holdfast database kill (\S+)/.exec(text)?.[1] ?? assert.fail(text));
  assert.match(await waiting, /"affectedRows":1/);
  assert.equal(await queued, '[{"id":7}]');
  assert.match(await sql(shop, 'holder', 'COMMIT'), /rolled back/);
  assert.equal(await sql(shop, 'holder', 'SELECT note FROM orders WHERE id = 7'), '[{"note":"hunter"}]');
  assert.equal((await shop.run('database', 'kill', holder.id)).code, 2);

  const endless = sql(shop, 'reader', 'SELECT MAX(CONCAT(a.note, b.id)) FROM orders a, orders b');
  const reader = async () =>
    (await top(shop)).connections.find(({ statement }) => statement.startsWith('SELECT MAX('));
  await until('it runs', async () => (await reader()) !== undefined);
  await must(shop, 'database', 'kill', (await reader())?.id ?? '');
  assert.match(await endless, /interrupted/);
}

/** The migration waits for an open transaction, names it, and lets readers through. Then the dropped index is traced to its statement. */
export async function droppedIndexIsTraced(shop: Shop, { waits = true } = {}): Promise<void> {
  const before = await untilRanked(
    shop,
    ({ statement, rowsExamined }) => statement === LOOKUP && rowsExamined !== undefined,
  );
  const lookup = before.queries.find(({ statement }) => statement === LOOKUP) ?? assert.fail();
  assert.deepEqual([lookup.service, lookup.plan?.[0]?.key, lookup.isEstimated], ['web', 'customer', false]);
  assert.ok(Number(lookup.rowsExamined) <= 51, JSON.stringify(lookup));
  assert.ok(
    before.queries.some(({ statement }) => statement === 'SELECT note FROM orders WHERE id IN (?, ...)'),
  );
  assert.doesNotMatch(JSON.stringify(before), /hunter|customer-/);

  await sql(shop, 'holder', 'BEGIN');
  await sql(shop, 'holder', 'SELECT id FROM orders LIMIT 1');
  const release = shop.release({ migrate: 'DO 1; DROP INDEX IF EXISTS customer ON orders; DO 2' });
  // On Galera a schema change aborts the transactions in its way.
  if (waits) {
    let status = '';
    await until(
      () => status,
      async () => /A migration waits for/.test((status = (await shop.run('status')).stdout)),
    );
    shop.show(status);
    // Without the retries this would wait for as long as the transaction is open.
    await browse(shop);
    await must(shop, 'database', 'top');
    await must(shop, 'database', 'kill', /holdfast database kill (\S+)/.exec(status)?.[1] ?? '');
  }
  const { code, stderr } = await release;
  assert.equal(code, 0, stderr);
  shop.show(stderr);

  const { queries } = await untilRanked(
    shop,
    ({ change }) => change?.kind === 'slower' && Number(change.after.rowsExamined) >= 50_000,
  );
  assert.equal(changedQueries(queries)[0]?.statement, LOOKUP);
  assert.match(await must(shop, 'database', 'queries'), /orders: index customer, now a full scan/);
  assert.match(
    await must(shop, 'database', 'queries', lookup.id),
    /Plan:\n.*\norders +ALL .*\n\nPlan before.*\n.*\norders +ref +customer /,
  );
}

/** The canary's statements are known although its instances are gone. */
export async function slowCanaryNamesItsStatement(shop: Shop): Promise<void> {
  const rollout = { steps: [50], hold: '60s' };
  assert.equal(
    (await shop.release({ rollout, migrate: 'CREATE INDEX IF NOT EXISTS customer ON orders (customer)' }))
      .code,
    0,
  );
  await browse(shop);
  let result: Result | undefined;
  const released = shop
    .release({ rollout, migrate: 'DO 0', env: { DELAY: { value: '0.4' } } })
    .then((ended) => (result = ended));
  const user = async (): Promise<void> => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- the release sets it when it ends
    while (result === undefined)
      await fetch(new URL('/orders', shop.url)).then((response) => response.text());
  };
  await Promise.all([released, user(), user(), user(), user()]);
  shop.show(result?.stderr ?? '');
  assert.equal(result?.code, 1);
  assert.match(result.stderr, /new or slower in the canary.*\n(?:.*\n)*.*SELECT SLEEP\(\?\)\n +new/);
}
