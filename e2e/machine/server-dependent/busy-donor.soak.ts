/** The pause at the end of a Galera base backup meets schema changes and writes at random moments. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createShop, must, order, start } from '@holdfast/backup/testing/shop';
import { membersOf, untilRedundant, write } from '@holdfast/machine/testing/database-sql';

const BACKUPS = 6;
/** The first one fails on every server. */
const CHANGES = ['MODIFY note DATETIME(6)', 'FORCE, ALGORITHM = COPY', 'FORCE'];

test('base backups under schema changes and writes never cause a failover', async () => {
  await using app = await createShop({ database: 'topology: galera' });
  await start(app);
  await untilRedundant(app);
  await order(app, 0);
  const primary = async (): Promise<unknown> =>
    (await membersOf(app)).find(({ role }) => role === 'primary')?.id;
  const before = await primary();
  const over = new AbortController();
  // The server may refuse a statement, but a lost connection fails the test.
  const repeat = async (pause: number, sqlOf: (count: number) => string): Promise<void> => {
    for (let count = 1; !over.signal.aborted; count += 1) {
      await write(app, sqlOf(count)).catch((error: unknown) => {
        if (!(error instanceof Error && 'sqlState' in error)) throw error;
      });
      await sleep(pause);
    }
  };
  const backUp = async (): Promise<void> => {
    for (let count = 0; count < BACKUPS && !over.signal.aborted; count += 1) await app.run(['backup', 'now']);
  };
  const work = [
    backUp(),
    repeat(150, (count) => `ALTER TABLE orders ${CHANGES[count % CHANGES.length]}`),
    ...[1, 2, 3].map((lane) => repeat(50, (count) => `INSERT INTO orders VALUES (${count * 4 + lane}, 'a')`)),
  ];
  await Promise.all(work.map((one) => one.finally(() => over.abort())));
  assert.equal(await primary(), before);
  await must(app, 'backup', 'now');
});
