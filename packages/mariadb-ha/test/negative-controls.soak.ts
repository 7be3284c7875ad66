/**
 * Controls for the lost-write check: each deliberately broken agent must lose writes, and the real one must lose none
 * under the same faults.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { sequenceOf } from '../src/replication/gtid.ts';
import type { DatabaseLease } from '../src/cluster/lease.ts';
import { connected } from './connected.ts';
import { contradictionsIn } from './kept-writes.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { ALL, rolesOf } from './roles.ts';
import { SlowNetwork } from './slow-network.ts';
import { until } from '@holdfast/testing/command';
import { underWrites } from './under-writes.ts';
import { redundant, spoilLease, takeSnapshot, whileDown } from './volumes.ts';
import { Writers } from './writers.ts';

type Fault = (database: ReplicatedDatabase, lease: DatabaseLease, isBroken?: boolean) => Promise<void>;

/** The number of consecutive faults, of which one must lose a write. */
const TIMES = 4;
/** The number of writes that the standby has acknowledged but not applied. */
const BEHIND = 20;
/** How long an agent is frozen, in ms. It is longer than the lease lasts. */
const FROZEN = 3_500;

const killServer: Fault = async (database, { primary }) =>
  void process.kill(database.serverOf(primary ?? ''), 'SIGKILL');

/** The standby applies nothing for a while, then the primary dies. */
const killWhileBehind: Fault = async (database, lease, isBroken) => {
  const url = database.url(lease.standby?.id ?? '', 'holdfast-migrator');
  let standby: Connection | undefined;
  await until(
    () => `the standby is behind: ${database.logs()}`,
    async () => {
      // A member that has only just become the standby ends the connections that block it.
      if (standby === undefined) {
        standby = await createConnection(connectionOptions(url));
        standby.on('error', () => (standby = undefined));
        await standby.query('LOCK TABLES written READ');
      }
      const { received, gtid } = (await database.stateOf(lease.standby?.id ?? '')) ?? {};
      return sequenceOf(received) - sequenceOf(gtid) > BEHIND;
    },
  );
  // The broken standby does not wait. Released any earlier, its server could still apply everything before the agent stops it.
  const step = isBroken ? /accepts writes/ : /applies its relay log|takes over/;
  const said = (): number => database.logs().split(step).length;
  const before = said();
  await killServer(database, lease);
  await until(
    () => `the standby is about to take over: ${database.logs()}`,
    () => said() > before,
  );
  standby?.destroy();
};

/** The server keeps writing meanwhile, so only the broken standby takes over. On a busy machine it needs longer for that. */
const freezeAgent: Fault = async (database, { primary, epoch }, isBroken) => {
  const agent = database.agents.get(primary ?? '');
  agent?.kill('SIGSTOP');
  await (isBroken ? database.changed(epoch) : delay(FROZEN)).finally(() => agent?.kill('SIGCONT'));
};

/** A broken agent could lose the table itself, and then no write would succeed for the check to look at. */
async function tableReaches(database: ReplicatedDatabase, id: string): Promise<void> {
  await using server = await connected(database, id);
  await until(
    () => `${id} has the table: ${database.logs()}`,
    async () => {
      const [tables] = await server.query<RowDataPacket[]>("SHOW TABLES LIKE 'written'");
      return tables.length > 0;
    },
  );
}

/** Injects a few faults and returns what is wrong with the write history. It stops at the first finding. */
async function findings(
  network: SlowNetwork,
  faults: readonly Fault[],
  variant?: string,
): Promise<readonly string[]> {
  await using database = await ReplicatedDatabase.create(3, {
    reachedAt: (port) => network.reach(port),
    ...(variant === undefined
      ? {}
      : { variant: fileURLToPath(new URL(`variants/${variant}.ts`, import.meta.url)) }),
  });
  for (const { id } of database.members) database.start(id);
  const { primary, standby } = await database.healthy();
  const url = database.url(primary ?? '', 'holdfast-migrator');
  const migrator = await createConnection(connectionOptions(url));
  await migrator.query('CREATE TABLE written (id BIGINT PRIMARY KEY)');
  migrator.destroy();
  await tableReaches(database, standby?.id ?? '');
  await using writers = new Writers(database, 6);
  for (const fault of faults) {
    const lease = await database.healthy();
    await writers.goOn();
    await fault(database, lease, variant !== undefined);
    await writers.goOn();
    await database.healthy();
    const found = await contradictionsIn(database, writers.writes);
    if (found.length > 0) return found;
  }
  return [];
}

describe('the lost-write check', () => {
  let network: SlowNetwork;
  before(() => (network = new SlowNetwork()));
  after(() => network[Symbol.dispose]());

  const cases = [
    ['asynchronous', 'a server that acknowledges alone', killServer],
    ['applied-position', 'a standby that leaves what it has not applied', killWhileBehind],
    ['no-fence', 'a primary that goes on when another one takes over', freezeAgent],
  ] as const;
  for (const [variant, what, fault] of cases)
    it(`catches ${what}`, async (t) => {
      const found = await findings(
        network,
        Array.from({ length: TIMES }, () => fault),
        variant,
      );
      t.diagnostic(`${found.length} findings`);
      assert.notDeepEqual(found, []);
    });

  it('finds nothing when the real agent meets the same faults', async () => {
    assert.deepEqual(await findings(network, [killServer, killWhileBehind, freezeAgent]), []);
  });
});

it('a lease that was rolled back shows two writers only if a former primary accepts writes', () =>
  underWrites(
    async (database, writers) => {
      const { primary, standby } = await rolesOf(database);
      await whileDown(database, ALL, () => takeSnapshot(database, 'lease'));
      const switchTo = async (id: string): Promise<void> => {
        await redundant(database);
        await until(
          () => `${id} is the primary: ${database.logs()}`,
          async () => {
            const lease = await database.healthy();
            if (lease.primary !== id) await database.want(id);
            return lease.primary === id;
          },
        );
        await writers.goOn();
      };
      const afterRollback = async (): Promise<string[]> => {
        const agents = [...database.agents.values()];
        // Otherwise they would restore the lease before the clients see it.
        for (const agent of agents) agent.kill('SIGSTOP');
        try {
          await using admin = await createConnection(connectionOptions(database.url(primary, 'holdfast')));
          await admin.query('SET GLOBAL read_only = 0');
          await spoilLease(database, 'older');
          await writers.goOnFor(300);
          return await contradictionsIn(database, writers.writes);
        } finally {
          for (const agent of agents) agent.kill('SIGCONT');
        }
      };
      await switchTo(standby);
      await switchTo(primary);
      assert.deepEqual(await afterRollback(), []);
      await switchTo(standby);
      assert.match(String(await afterRollback()), /acknowledged while the one before still did/);
    },
    { isGalera: true },
  ));
