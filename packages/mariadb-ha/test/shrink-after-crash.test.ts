/** One member continues as a single server after all have crashed, and has every acknowledged write. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { begin } from './by-topology.ts';
import { contradictionsIn } from './kept-writes.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { until } from '@holdfast/testing/command';
import { Writers } from './writers.ts';

test('the primary becomes a single server after a crash, with every acknowledged write', async () => {
  await using database = await ReplicatedDatabase.create();
  await begin(database);
  const { primary } = await database.healthy();
  const url = database.url(primary ?? '', 'holdfast-migrator');
  await using writers = new Writers(database, 16, { pause: 0 });
  await writers.goOn();

  const agents = [...database.agents.values()];
  for (const agent of agents) agent.kill('SIGKILL');
  await Promise.all(agents.map(({ ended }) => ended));
  await writers[Symbol.asyncDispose]();
  database.start(primary ?? '', { alone: true });
  await until(
    () => `the server answers: ${database.logs()}`,
    async () =>
      createConnection(connectionOptions(url)).then(
        (connection) => connection.end().then(() => true),
        () => false,
      ),
  );
  assert.deepEqual(await contradictionsIn(database, writers.writes), [], database.logs());
});
