/** A running application's database grows to several servers, and survives the loss of its primary. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { identityFile } from '@holdfast/machine/testing';
import { assertOrderAndTime } from '@holdfast/mariadb-ha/testing/order-and-time';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { isSafe, primaryOf, query, succeeds, urlOf } from './database.ts';

const file = (database: string): string => `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { ${database}, memory: 32Mi }
`;

test('one server becomes three with its data, a failover keeps every write, and the first becomes a single server again', async () => {
  await using app = await AppFolder.create(file('topology: single'));
  await app.must('up', '--detach');
  await query(await urlOf(app), 'CREATE TABLE item (id INT PRIMARY KEY)');
  await query(await urlOf(app), 'INSERT INTO item VALUES (1)');
  assert.equal(
    (await app.run(['database', 'status'])).code,
    1,
    'with one server there is nobody to take over',
  );

  await writeFile(join(app.path, 'holdfast.yaml'), file('topology: replication'));
  await app.must('up');
  await eventually('a standby is there', () => isSafe(app));
  assert.equal(await primaryOf(app), 'database');
  await query(
    await urlOf(app),
    'CREATE TRIGGER item_added BEFORE INSERT ON item FOR EACH ROW SET NEW.id = NEW.id',
  );
  await query(await urlOf(app), 'INSERT INTO item VALUES (2)');
  const addresses = { writes: await urlOf(app), reads: await urlOf(app, 'migrator', '--read') };
  await assertOrderAndTime(addresses, 'replication');
  assert.match((await app.must('database', 'verify')).stdout, /All servers have the same/);
  // The controller polls the members once a second, so its status may predate the first write.
  await eventually('the primary has a position', async () =>
    ((await app.status()).database.members ?? []).some(
      ({ role, gtid }) => role === 'primary' && Boolean(gtid),
    ),
  );
  const { members = [] } = (await app.status()).database;
  for (const { id, pid, address, state, gtid } of members.filter(({ role }) => role === 'primary'))
    assert.match(`${id} ${pid} ${address} ${state} ${gtid}`, /^database \d+ 127\.0\.0\.1:\d+ ready 0-1-\d+$/);
  await eventually('position and lag of a replica are shown', async () =>
    /replica, [\d.:]+, 0-1-\d+, \d+ s behind/.test((await app.run(['status'])).stdout),
  );

  const identity = identityFile(app.state, 'database');
  process.kill((JSON.parse(readFileSync(identity, 'utf8')) as { pid: number }).pid, 'SIGKILL');
  await eventually('another server is the primary', async () => {
    const primary = await primaryOf(app);
    return primary !== undefined && primary !== 'database';
  });
  await eventually('it takes writes at the same address', () =>
    succeeds(query(addresses.writes, 'INSERT INTO item VALUES (3)')),
  );
  assert.deepEqual(await query(addresses.writes, 'SELECT id FROM item'), [{ id: 1 }, { id: 2 }, { id: 3 }]);
  await eventually(
    'a replica has it, too',
    async () => (await query(addresses.reads, 'SELECT id FROM item')).length === 3,
  );

  await eventually('database is there again', () => isSafe(app));
  await query(addresses.writes, 'ALTER TABLE item ADD token CHAR(36) DEFAULT UUID()');
  const tokens = await query(addresses.writes, 'SELECT token FROM item');
  assert.notEqual(await primaryOf(app), 'database', 'it gets the writes by itself');
  await writeFile(join(app.path, 'holdfast.yaml'), file('topology: single'));
  await app.must('up');
  assert.deepEqual(
    await query(await urlOf(app), 'SELECT token FROM item'),
    tokens,
    'each server had computed its own',
  );
  assert.equal(tokens.length, 3);
  assert.equal((await app.status()).database.members?.length, 1);
});
