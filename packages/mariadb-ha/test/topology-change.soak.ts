/** Changes the topology under writes, without losing an acknowledged write. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { begin, changed, endAgent } from './by-topology.ts';
import { assertKept } from './kept-writes.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { Writers } from './writers.ts';

test('replicas become a Galera cluster after all have crashed, and replicas again one by one', async () => {
  await using database = await ReplicatedDatabase.create();
  await begin(database);
  await using writers = new Writers(database, 4);
  await writers.goOn();

  // Some writes are then half finished, and only a server with a binary log can recover them.
  await Promise.all(database.members.map(({ id }) => endAgent(database, id, 'SIGKILL')));
  database.topology = 'galera';
  for (const { id } of database.members) database.start(id);
  await changed(database, 'galera');
  await writers.goOn();
  const { position } = await database.lease();
  assert.match(position ?? '', /^[0-9a-f-]{36}:\d+$/);

  database.topology = 'replication';
  for (const { id } of database.members) {
    await database.healthy();
    await endAgent(database, id, 'SIGTERM');
    database.start(id);
  }
  await changed(database, 'replication');
  await writers.goOn();
  await writers[Symbol.asyncDispose]();
  await assertKept(database, writers.writes);
});
