/**
 * Changes the topology repeatedly and kills servers during the change. No acknowledged write may be lost, and the
 * change must complete by itself.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { begin, changed, endAgent } from './by-topology.ts';
import { assertKept, contradictionsIn } from './kept-writes.ts';
import { randomFrom, type Random } from '@holdfast/testing/random';
import { ReplicatedDatabase } from './replicated.ts';
import { Writers } from './writers.ts';

const CHANGES = Number(process.env['HOLDFAST_TOPOLOGY_CHANGES'] ?? 6);
const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
/** The time after the last server got the new topology, in ms. */
const WITHIN = 5_000;

/** Kills the primary, all servers or a random one, possibly with its agent. */
async function killSome(database: ReplicatedDatabase, random: Random): Promise<string> {
  const { primary } = await database.lease();
  const ids = database.members.map(({ id }) => id);
  const victims = random.pick([[primary ?? ''], ids, [random.pick(ids)]]);
  const isWithAgent = random.pick([true, false]);
  for (const id of victims)
    if (isWithAgent) database.agents.get(id)?.kill('SIGKILL');
    else database.killServer(id);
  return `${isWithAgent ? 'the agents of ' : ''}${victims.join(', ')}`;
}

test(`${CHANGES} changes of the topology under kills lose nothing (seed ${SEED})`, async (t) => {
  const random = randomFrom(SEED);
  await using database = await ReplicatedDatabase.create();
  await begin(database);
  database.keepStarting();
  await using writers = new Writers(database, 4);
  await writers.goOn();
  for (let n = 0; n < CHANGES; n += 1) {
    database.topology = database.topology === 'galera' ? 'replication' : 'galera';
    for (const { id } of database.members) {
      await endAgent(database, id, 'SIGTERM');
      await database.healthy();
    }
    const after = Math.round(random.next() * WITHIN);
    await delay(after);
    t.diagnostic(
      `to ${database.topology}: after ${after} ms ${await killSome(database, random)} were killed`,
    );
    await changed(database, database.topology);
    await writers.goOn();
    assert.deepEqual(await contradictionsIn(database, writers.writes), [], database.logs());
  }
  await writers[Symbol.asyncDispose]();
  await assertKept(database, writers.writes);
});
