/**
 * Servers that copy each other change the way in which they do it, again and again, and are killed while they do so: nothing that was
 * acknowledged is lost, and they get there by themselves.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { begin, changed, endAgent } from './by-topology.ts';
import { assertKept, contradictionsIn } from './kept-writes.ts';
import { randomFrom, type Random } from '../support/random.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { Writers } from './writers.ts';

const CHANGES = Number(process.env['HOLDFAST_TOPOLOGY_CHANGES'] ?? 6);
const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
/** After the last server was told of the change; ms. */
const WITHIN = 5_000;

/** The server that takes writes, all of them, or any one; or its agent with it. */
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
    assert.deepEqual(await contradictionsIn(database, writers.writes), [], database.told());
  }
  await writers[Symbol.asyncDispose]();
  await assertKept(database, writers.writes);
});
