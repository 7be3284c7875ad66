import assert from 'node:assert/strict';
import { test } from 'node:test';
import { migratorUser } from '../accounts.ts';
import { connectionsOf, type Process } from './connections.ts';
import { pauseSql } from './lock-retry.ts';

const WAITS = 'Waiting for table metadata lock';
const process = (id: number, sql = '', state = '', user = 'holdfast-service-web'): Process => {
  return { id, user, host: '', command: sql === '' ? 'Sleep' : 'Query', state, time: 0, sql };
};
const lock = (holder: number, mode: string, name = 'orders', type = 'Table metadata lock') => ({
  holder,
  mode: `MDL_${mode}`,
  name,
  type,
});

function waits(processes: Process[], locks: ReturnType<typeof lock>[]): Record<number, string> {
  const found = connectionsOf({ processes, locks, rowLocks: [] });
  return Object.fromEntries(
    found.map(({ connection, waitsFor }) => [connection, waitsFor?.holders.join() ?? '']),
  );
}

test('a schema change waits for the open transactions of its table, and later readers wait for it', () => {
  const processes = [
    process(1),
    process(2),
    process(3, 'ALTER TABLE `orders` ADD note TEXT', WAITS),
    process(4, "SELECT 'other' FROM orders", WAITS),
    process(5),
  ];
  assert.deepEqual(
    waits(processes, [
      lock(1, 'SHARED_READ'),
      lock(2, 'SHARED_WRITE', 'other'),
      lock(3, 'SHARED_UPGRADABLE'),
    ]),
    { 1: '', 2: '', 3: '1', 4: '3' },
  );
});

test('a migration that pauses between two attempts still waits', () => {
  const paused = process(
    2,
    pauseSql(Buffer.from("ALTER TABLE orders ALTER note SET DEFAULT 'x'"), 2),
    'User sleep',
    'holdfast-migrator',
  );
  const [, migration] = connectionsOf({
    processes: [process(1), paused],
    locks: [lock(1, 'SHARED_READ')],
    rowLocks: [],
  });
  assert.deepEqual(
    [migration?.statement, migration?.waitsFor],
    ['ALTER TABLE orders ALTER note SET DEFAULT ?', { lock: 'a lock on orders', holders: [1] }],
  );
});

test('LOCK TABLES READ stops writers, and an ordinary reader does not', () => {
  const processes = [process(1), process(2), process(3, 'UPDATE orders SET a = 1', WAITS)];
  assert.equal(waits(processes, [lock(1, 'SHARED_READ_ONLY'), lock(2, 'SHARED_READ')])[3], '1');
});

test("a backup waits for a table lock, and is shown only then, unlike Holdfast's other connections", () => {
  const backup = process(2, 'BACKUP STAGE BLOCK_DDL', 'Waiting for backup lock', 'holdfast');
  const processes = [
    process(1),
    backup,
    process(3, 'SELECT 1', '', 'holdfast'),
    process(4, 'DROP TABLE t', 'Waiting for backup lock'),
  ];
  const locks = [lock(1, 'BACKUP_DDL', '', 'Backup lock'), lock(2, 'BACKUP_WAIT_FLUSH', '', 'Backup lock')];
  assert.deepEqual(waits(processes, locks), { 1: '', 2: '1', 4: '2' });
  assert.equal(connectionsOf({ processes, locks, rowLocks: [] })[1]?.owner, 'backup');
});

test('a named lock has its holder', () => {
  const locks = [
    lock(1, 'SHARED_NO_WRITE', 'cron', 'User lock'),
    lock(3, 'SHARED_NO_WRITE', 'mail', 'User lock'),
  ];
  assert.equal(
    waits([process(1), process(2, "SELECT GET_LOCK('cron', 9)", 'User lock'), process(3)], locks)[2],
    '1',
  );
});

test('a queue for a row waits for those that have locked that row, also among readers that share the id 0', () => {
  const locking = (id: number, transaction: string, requested = ''): Process => ({
    ...process(id, requested && 'UPDATE orders SET a = 1'),
    locking: { transaction, requested },
  });
  const processes = [
    locking(1, '0'),
    locking(2, '12', '12:5:3:2'),
    locking(3, '0', '0:5:3:2'),
    locking(4, '14', '14:5:3:9'),
  ];
  const rowLocks = ['0:5:3:2', '12:5:3:2', '12:5:3:9', '14:5:3:9'].map((id) => ({ id, table: 'orders' }));
  assert.deepEqual(
    connectionsOf({ processes, locks: [], rowLocks }).map(({ waitsFor }) => waitsFor?.holders),
    [undefined, [1], [1], [2]],
  );
});

test("a person's shell and an idle backup are told from the other users of their accounts", () => {
  const transaction = { time: 1_000, rowsLocked: 1, rowsChanged: 0 };
  const processes = [
    { ...process(1, '', '', migratorUser), transaction },
    { ...process(2, '', '', migratorUser), transaction },
    process(3, '', '', migratorUser),
    process(4, '', '', 'holdfast'),
    process(5, 'BACKUP STAGE START', 'Waiting for backup lock', 'holdfast'),
  ];
  const marks = [2, 3].map((id) => lock(id, 'SHARED_NO_WRITE', `holdfast-shell-${id}`, 'User lock'));
  const locks = [...marks, lock(4, 'BACKUP_START', '', 'Backup lock')];
  assert.deepEqual(
    connectionsOf({ processes, locks, rowLocks: [] }).map(
      ({ connection, owner }) => `${connection} ${owner}`,
    ),
    ['1 migrator', '2 shell', '4 backup', '5 backup'],
  );
});
