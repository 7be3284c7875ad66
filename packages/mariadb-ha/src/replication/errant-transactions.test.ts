import assert from 'node:assert/strict';
import { test } from 'node:test';
import { transactionsIn, errantTail } from './errant-transactions.ts';

const event = (at: number, what: string): string[] => [
  `# at ${at}`,
  `#261225 18:00:00 server id 1  end_log_pos ${at + 42} CRC32 0x5c1a2b3d \t${what}`,
];

/** Formats events as mariadb-binlog does, with 100 bytes each. A `*` after a GTID makes it a heartbeat. */
function printed(log: string): string[] {
  return log
    .split(' ')
    .flatMap((one, index) => [
      ...event(100 * index, `GTID ${one.replace('*', '')} trans`),
      "#Q> INSERT INTO note VALUES ('GTID 0-9-9')",
      ...event(
        100 * index + 50,
        `Table_map: ${one.endsWith('*') ? '`holdfast_heartbeat`.`beat`' : '`app`.`note`'} mapped to number 7`,
      ),
    ]);
}

/** Returns the errant tail of server 1's log. */
async function endOf(log: string, logged: string): Promise<unknown[]> {
  const { first, count, isWhole } = await errantTail(transactionsIn(printed(log)), { serverId: 1, logged });
  return [first?.gtid, first?.offset, count, isWhole];
}

test("a former primary's writes that never reached the next primary are found, without its heartbeats", async () => {
  assert.deepEqual(await endOf('0-1-9 0-1-10 0-1-11* 0-1-12', '0-1-9,0-2-40'), ['0-1-10', 100, 2, false]);
  assert.deepEqual(await endOf('0-1-9 0-1-10*', '0-1-9,0-2-40'), ['0-1-10', 100, 0, false]);
});

test('a write on a replica is found, even if another replica has replicated it', async () => {
  assert.deepEqual(await endOf('0-2-7 0-1-8', '0-2-30'), ['0-1-8', 100, 1, false]);
  assert.deepEqual(await endOf('0-2-7 0-3-8', '0-3-2,0-2-30'), ['0-3-8', 100, 1, false]);
});

test('a server that is only behind has no errant transactions, even if the other one no longer knows the writer', async () => {
  assert.deepEqual(await endOf('0-1-6 0-2-7', '0-1-6,0-2-30'), [undefined, undefined, 0, false]);
  assert.deepEqual(await endOf('0-1-6 0-2-7', '0-3-900'), [undefined, undefined, 0, false]);
});

test('a file without a shared transaction leads to the one before it', async () => {
  assert.deepEqual(await endOf('0-1-10 0-1-11', '0-1-4'), ['0-1-10', 0, 2, true]);
});
