/** Galera's user-visible problems are reported correctly, and the cluster recovers from each by itself. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorNumber } from '@holdfast/mariadb';
import { endAgent } from './by-topology.ts';
import { connected } from './connected.ts';
import type { ReplicatedDatabase } from './replicated.ts';
import { rolesOf } from './roles.ts';
import { keepsWrites, keepsWritesThrough, type WorkUnderWrites } from './under-writes.ts';
import { until } from '@holdfast/testing/command';

const CLUSTER = { isGalera: true } as const;
const DEADLOCK = 1213;

async function isTold(database: ReplicatedDatabase, id: string, what: RegExp): Promise<boolean> {
  return what.test((await database.stateOf(id))?.problem ?? '');
}

function told(database: ReplicatedDatabase, id: string, what: RegExp): Promise<void> {
  return until(
    () => `${id} tells of ${what.source}: ${database.logs()}`,
    () => isTold(database, id, what),
  );
}

/** A rolling restart does this when a removed server has not shut down cleanly. */
const stopsAfterCrash: WorkUnderWrites = async (database, writers) => {
  const { primary: writer, standby, third } = await rolesOf(database);
  await endAgent(database, third, 'SIGKILL');
  await endAgent(database, standby, 'SIGTERM');
  let isPart: boolean | undefined;
  await until(
    () => `${writer} is alone: ${database.logs()}`,
    async () => {
      const { galera } = (await database.stateOf(writer)) ?? {};
      isPart = galera?.isPart;
      return galera?.size === 1;
    },
  );
  assert.equal(isPart, true, database.logs());
  await writers.goOn();
  for (const id of [standby, third]) database.start(id);
};

test('a cluster with one writer', (t) =>
  keepsWritesThrough(
    t,
    {
      'a server stops just after another has crashed: the third keeps quorum': stopsAfterCrash,

      // This happens while a cluster forms, on a machine that starves one server of CPU for a second.
      'one of only two servers hangs: the other reports lost quorum, and both recover together': async (
        database,
        writers,
      ) => {
        const { primary: writer, standby, third } = await rolesOf(database);
        await endAgent(database, third, 'SIGTERM');
        await writers.goOn();
        const frozen = database.serverOf(standby);
        process.kill(frozen, 'SIGSTOP');
        await told(database, writer, /lost quorum/).finally(() => process.kill(frozen, 'SIGCONT'));
        await writers.goOn();
        await until(
          () => `${writer} tells of it no more: ${database.logs()}`,
          async () => !(await isTold(database, writer, /lost quorum/)),
        );
        database.start(third);
      },

      'a transaction rolled back by a write on another server is reported, and so is flow control': async (
        database,
      ) => {
        const { primary: writer, standby } = await rolesOf(database);
        const here = await connected(database, writer);
        const elsewhere = await connected(database, standby, 'holdfast');
        await here.query('CREATE TABLE contested (id INT PRIMARY KEY, n INT)');
        await here.query('INSERT INTO contested VALUES (1, 0)');
        await here.query('BEGIN');
        await here.query('UPDATE contested SET n = 1');
        await elsewhere.query('SET SESSION wsrep_sync_wait = 3');
        await elsewhere.query('UPDATE contested SET n = 2');
        await assert.rejects(here.query('COMMIT'), (error) => errorNumber(error) === DEADLOCK);
        await told(database, writer, /1213/);

        // Without a key the others search the whole table for each row.
        await here.query('CREATE TABLE keyless AS SELECT seq AS n FROM seq_1_to_4000');
        await here.query('DELETE FROM keyless ORDER BY n DESC');
        await told(database, standby, /flow control/);
        here.destroy();
        elsewhere.destroy();
      },
    },
    CLUSTER,
  ));

test('the third also keeps quorum with writers: all', () =>
  keepsWrites(stopsAfterCrash, { ...CLUSTER, isMultiPrimary: true }));
