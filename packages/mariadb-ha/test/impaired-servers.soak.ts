/** Tests servers that run but are impaired: a standby that applies nothing, and a primary with no free connection. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { requestComparison } from '@holdfast/client/testing';
import { errorNumber } from '@holdfast/mariadb';
import { agentStateSchema, type AgentState } from '../src/agent/agent-state.ts';
import { endAgent } from './by-topology.ts';
import { connected } from './connected.ts';
import type { ReplicatedDatabase } from './replicated.ts';
import { keepsWrites } from './under-writes.ts';
import { inTime, until } from '@holdfast/testing/command';

const TOO_MANY_CONNECTIONS = 1040;
/** Lower than the usual limit, so that it is reached quickly. */
const CONNECTIONS = 40;
/** Longer than the lease lasts without a renewal, and than a comparison keeps a connection that it has not reserved, in ms. */
const LONG = 12_000;
const COMPARISON_TIMEOUT_MS = 120_000;

const STOPS = {
  'is stopped': ['STOP SLAVE SQL_THREAD'],
  fails: ['SET SESSION sql_log_bin = 0', 'DROP TABLE app.written'],
};

for (const [how, statements] of Object.entries(STOPS))
  test(`a standby whose SQL thread ${how} resigns, and the primary can be killed after that`, () =>
    keepsWrites(async (database, writers) => {
      await database.complete();
      const id = (await database.healthy()).standby?.id ?? assert.fail();
      const standby = await connected(database, id, 'holdfast');
      const observer = await connected(database, id, 'holdfast');
      const threads = async (): Promise<string> =>
        JSON.stringify((await observer.query({ sql: 'SHOW PROCESSLIST', timeout: 5_000 }))[0]);
      for (const sql of statements)
        await inTime(async () => `${sql} ends: ${await threads().catch(String)}`, standby.query(sql));
      for (const connection of [standby, observer]) connection.destroy();
      await until(
        () => `${id} resigns: ${database.logs()}`,
        () => database.agents.get(id)?.output().includes("can't be the standby") === true,
      );
      // A stopped thread is started again at once, and then the same server may get its role back.
      await until(
        () => `the other replica is the standby: ${database.logs()}`,
        async () => how !== 'fails' || (await database.healthy()).standby?.id !== id,
      );
      await writers.goOn();
      await database.complete();
      const { primary, epoch } = await database.healthy();
      database.killServer(primary ?? '');
      await database.changed(epoch);
    }));

/** Takes every connection that a service can get, including any that becomes free, until it is disposed. */
function takeAll(database: ReplicatedDatabase, id: string): AsyncDisposable & { readonly refused: number } {
  const held: Connection[] = [];
  const over = new AbortController();
  let refused = 0;
  const take = (): Promise<boolean> =>
    connected(database, id, 'holdfast-service-app').then(
      (connection) => held.push(connection) === 0,
      (error: unknown) => {
        if (errorNumber(error) === TOO_MANY_CONNECTIONS) refused += 1;
        return true;
      },
    );
  const taking = (async (): Promise<void> => {
    while (!over.signal.aborted) if (await take()) await database.stateOf(id);
  })();
  return {
    get refused() {
      return refused;
    },
    async [Symbol.asyncDispose]() {
      over.abort();
      await taking;
      for (const connection of held) connection.destroy();
    },
  };
}

async function agentState(database: ReplicatedDatabase, id: string): Promise<AgentState> {
  const { agentPort } = database.members.find((member) => member.id === id) ?? assert.fail();
  return agentStateSchema.parse(await (await fetch(`http://127.0.0.1:${agentPort}/state`)).json());
}

test('a primary without free connections stays ready, gets another standby, and switches over after a schema change', () =>
  keepsWrites(async (database, writers) => {
    // A comparison that is still running would have its connections anyway.
    const limit = AbortSignal.timeout(COMPARISON_TIMEOUT_MS);
    assert.equal((await requestComparison(database.store, { repair: false }, limit)).state, 'equal');
    const { primary, standby, epoch } = await database.healthy();
    const id = primary ?? '';
    const former = standby?.id ?? '';
    const admin = await connected(database, id, 'holdfast');
    await admin.query('SET GLOBAL max_connections = ?', [CONNECTIONS]);
    await admin.end();
    const migrator = await connected(database, id);
    await using services = takeAll(database, id);
    await until(
      () => `services are refused: ${database.logs()}`,
      () => services.refused > 10,
    );
    await endAgent(database, former, 'SIGKILL');
    await until(
      () => `another server is the standby: ${database.logs()}`,
      async () => ![undefined, former].includes((await database.lease()).standby?.id),
    );
    await writers.goOnFor(LONG);
    const lease = await database.healthy();
    assert.equal(lease.epoch, epoch, database.logs());
    assert.equal((await agentState(database, id)).state, 'ready');
    // A full server has one more connection for administrators, unless a replica has it already.
    const spare = await connected(database, id, 'holdfast').catch(() => undefined);
    // The switchover waits until this table is compared.
    await migrator.query('CREATE TABLE app.late (id INT PRIMARY KEY)');
    await migrator.query('INSERT INTO app.late VALUES (1), (2)');
    await migrator.query('ALTER TABLE app.late ADD made DATETIME(6) DEFAULT NOW(6)');
    await database.want(lease.standby?.id ?? '');
    await database.changed(epoch);
    assert.match(database.logs(), /steps down in a switchover/);
    for (const connection of [migrator, spare]) connection?.destroy();
    await services[Symbol.asyncDispose]();
    database.start(former);
  }));
