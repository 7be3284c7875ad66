/** On a real replica, each kind of lock that stops the applier is found and its holder ended, and no other connection is. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { ApplyBlockers } from '../src/replication/apply-blockers.ts';
import { lockHolders } from '../src/replication/lock-holders.ts';
import { testAccounts, type TestServer } from './mariadb.ts';
import { startReplicated, type ReplicatedServers } from './replicated-mariadb.ts';
import { ServerSession } from '@holdfast/mariadb';
import { until } from '@holdfast/testing/command';

const TIMEOUT = 60_000;
let servers: ReplicatedServers;
let primary: ServerSession;
let replica: ServerSession;

async function connect({ folder }: TestServer, ...statements: string[]): Promise<ServerSession> {
  const session = await ServerSession.open(join(folder, 'mariadb.sock'), testAccounts.admin, TIMEOUT);
  await session.run('USE app', ...statements);
  return session;
}

async function caughtUp(): Promise<void> {
  const position = await primary.text('@@gtid_binlog_pos');
  assert.equal(await replica.text(`MASTER_GTID_WAIT('${position}', 30)`), '0');
}

before(async () => {
  servers = await startReplicated([
    '--plugin-load-add=metadata_lock_info',
    '--binlog-format=ROW',
    '--slave-parallel-threads=4',
    '--slave-parallel-mode=conservative',
  ]);
  await servers.catchUp();
  primary = await connect(servers.primary);
  replica = await connect(servers.replica);
  for (const table of ['orders', 'other', 'dropped'])
    await primary.run(
      `CREATE TABLE ${table} (id INT PRIMARY KEY, n INT)`,
      `INSERT INTO ${table} VALUES (1, 0), (2, 0)`,
    );
  await primary.run('CREATE FUNCTION one() RETURNS INT DETERMINISTIC RETURN 1');
  await caughtUp();
});

after(async () => {
  for (const session of [primary, replica]) session.close();
  await servers.close();
});

const CHANGE = 'UPDATE orders SET n = n + 1 WHERE id = 1';
const READ = ['BEGIN', 'SELECT * FROM orders'];
const lockRow = (id: number): string[] => [
  'BEGIN',
  `SELECT * FROM orders WHERE id = ${id} LOCK IN SHARE MODE`,
];
const ELSEWHERE = [['BEGIN', 'SELECT * FROM other LOCK IN SHARE MODE'], ['LOCK TABLES other READ']];

const CASES = {
  'an open transaction before ALTER TABLE': [READ, 'ALTER TABLE orders ADD note TEXT', [], /on app\.orders/],
  'an open transaction before DROP TABLE': [
    ['BEGIN', 'SELECT * FROM dropped'],
    'DROP TABLE dropped',
    [READ],
    /on app\.dropped/,
  ],
  'a transaction that has called a function': [
    ['BEGIN', 'SELECT one() FROM other'],
    'DROP FUNCTION one',
    [READ],
    /on app\.one/,
  ],
  'LOCK TABLES': [['LOCK TABLES orders READ'], CHANGE, [READ], /on app\.orders/],
  'a locking read': [lockRow(1), CHANGE, [READ, lockRow(2)], /a row lock/],
  'the global read lock': [['FLUSH TABLES WITH READ LOCK'], CHANGE, [READ], /the global read lock/],
} as const;

for (const [name, [holds, write, harmless, lock]] of Object.entries(CASES))
  test(`${name} is named, and ended when the replica is needed`, async () => {
    let now = 0;
    const blockers = new ApplyBlockers({
      connect: () => connect(servers.replica),
      clock: () => now,
      log: () => undefined,
    });
    const holder = await connect(servers.replica, ...holds);
    const id = await holder.text('CONNECTION_ID()');
    const others = [];
    for (const statements of [...harmless, ...ELSEWHERE])
      others.push(await connect(servers.replica, ...statements));
    try {
      await primary.run(write);
      await until('the holder is named', async () => {
        now += 100;
        blockers.check({ isUrgent: false });
        return blockers.warnings.length > 0;
      });
      const named = blockers.warnings.join('\n');
      assert.match(named, new RegExp(`^connection ${id} of holdfast blocks replication with [^\\n]*$`));
      assert.match(named, lock);
      await holder.run('DO 1');
      blockers.check({ isUrgent: true });
      await caughtUp();
      await assert.rejects(holder.run('DO 1'));
      for (const other of others) await other.run('DO 1');
      assert.deepEqual(await lockHolders(replica), []);
    } finally {
      now = Infinity;
      for (const session of [holder, ...others]) session.close();
    }
  });

test('a replica says so while it repeats the copy of a table', async () => {
  let now = 0;
  const blockers = new ApplyBlockers({
    connect: () => connect(servers.replica),
    clock: () => now,
    log: () => undefined,
  });
  const warnings = (): string => {
    now += 2_000;
    blockers.check({ isUrgent: false });
    return blockers.warnings.join();
  };
  // Only the replica has rows, and the constraint makes each of them slow to copy.
  await replica.run('SET sql_log_bin = 0', 'INSERT INTO other SELECT seq, 0 FROM seq_3_to_2000');
  try {
    await primary.run("ALTER TABLE other ADD CHECK (MD5(REPEAT('x', 500000 + id)) <> ''), ALGORITHM = COPY");
    await until('the copy is named', async () =>
      /repeating a change.*a failover to it would wait/.test(warnings()),
    );
    await caughtUp();
    await until('the warning has ended', async () => warnings() === '');
  } finally {
    now = Infinity;
  }
});
