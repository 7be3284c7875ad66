/** `up` refuses a topology that the tables rule out, and nothing restarts for it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';

const FILE = `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { topology: single, memory: 32Mi }
migrations: { path: migrations }
`;

test('a single server with unsafe tables becomes several only once they are fixed, running or stopped', async () => {
  await using app = await AppFolder.create(FILE);
  await app.write(
    'migrations/V1__tables.sql',
    'CREATE TABLE orders (id INT PRIMARY KEY) ENGINE=MyISAM;\nCREATE TABLE visits (n INT);',
  );
  await app.must('up', '--detach');
  const refused = async (args: readonly string[], fix: RegExp): Promise<void> => {
    const { code, stderr } = await app.run(args);
    assert.deepEqual([code, fix.test(stderr)], [2, true], stderr);
  };
  const before = app.pids();
  await app.edit('topology: single', 'topology: replication');
  await refused(['up'], /ALTER TABLE `orders` ENGINE=InnoDB/);
  assert.deepEqual(app.pids(), before);
  await app.must('down');
  await refused(['up', '--detach'], /ALTER TABLE `orders` ENGINE=InnoDB/);

  await app.edit('topology: replication', 'topology: single');
  await app.write('migrations/V2__fix.sql', 'ALTER TABLE orders ENGINE=InnoDB;');
  await app.must('up', '--detach');
  await app.edit('topology: single', 'topology: replication');
  await app.must('up');
  await eventually('the table without a key is a warning only', async () => {
    const { code, stdout } = await app.run(['database', 'status']);
    return code === 0 && stdout.includes('`visits` has no primary key');
  });

  await eventually('every server runs with its settings', async () =>
    ((await app.status()).database.members ?? []).every(
      ({ state, warnings = [] }) => state === 'ready' && !warnings.join().includes('restart'),
    ),
  );
  const running = app.pids();
  await app.edit('name: shop', 'name: shop\nacknowledge: [visits]');
  await app.must('up', '--detach');
  const { stdout: quiet } = await app.run(['status']);
  assert.match(quiet, /1 acknowledged warning/);
  assert.doesNotMatch(quiet, /has no primary key/);
  assert.deepEqual(app.pids(), running);

  await app.edit('topology: replication', 'topology: galera');
  await refused(['up'], /ALTER TABLE `visits` ADD PRIMARY KEY/);
  await app.write('migrations/V3__more.sql', 'CREATE TABLE more (n INT);');
  const lint = await app.run(['migrate', 'lint']);
  assert.deepEqual([lint.code, /no-primary-key/.test(lint.stdout)], [1, true], lint.stdout + lint.stderr);
});
