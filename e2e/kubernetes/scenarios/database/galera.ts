/**
 * Runs an App on Galera while clients write to its one address and record each outcome. Each test
 * continues from the previous one.
 */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { Status } from '@holdfast/engine/status';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { PORTS } from '@holdfast/kubernetes/drills';
import { randomFrom, type Random } from '@holdfast/testing/random';
import type { AddressWriters } from '../../support/address-writers.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import type { ReplicatedApp } from '../../support/replicated-app.ts';
import { singleServer } from './installations.ts';

const SERVERS = 3;
const GALERA = { topology: 'galera', instances: SERVERS };
const ALL_WRITE = { ...GALERA, writers: 'all' };
const ENDS = Number(process.env['HOLDFAST_GALERA_ENDS'] ?? 20);
const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
/** The time between the first and the last kill, in ms. */
const SPREAD = [0, 50, 500, 2_000];

export function galera(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: ReplicatedApp;
  let writers: AddressWriters;

  before(async () => {
    holdfast = await sharedHoldfast.get();
    app = await singleServer.get();
    // It ends with replication, and the way back takes as long as a new App.
    resources.defer(() => singleServer.end());
    writers = resources.use(await app.writers('notes'));
    await writers.goOn();
  });

  const clusterOf = async (): Promise<string | undefined> => (await app.lease()).position?.split(':')[0];

  it('leaves a single server running until its tables are fixed, which the shell can still do', async () => {
    await app.verb('database', 'shell', '-e', 'CREATE TABLE old (id INT PRIMARY KEY) ENGINE = MyISAM');
    await app.apply(ALL_WRITE);
    await app.until('the table is named', async () =>
      (await app.conditions()).some(({ message = '' }) => /\bold\b.*MyISAM/s.test(message)),
    );
    const status = await app.conditions();
    assert.equal(status.find(({ type }) => type === 'DatabaseReady')?.status, 'True', JSON.stringify(status));
    assert.match(await app.url(), /:3306\//);
    await app.verb('database', 'shell', '-e', 'DROP TABLE old');
    await writers.goOn();
  });

  it('is created from that server, whose data it keeps, and lets every server accept writes', (t) =>
    writers.outlast(t, async () => {
      await app.become(ALL_WRITE);
      assert.match((await clusterOf()) ?? '', /^[0-9a-f-]{36}$/);
      await app.reaches(writers, PORTS.database, SERVERS);
      await app.reaches(writers, PORTS.databasePrimary, 1);
      assert.match(await app.url(), /:3309\//);
    }));

  it('changes to one writer', (t) =>
    writers.outlast(t, async () => {
      await app.become(GALERA);
      await app.reaches(writers, PORTS.database, 1);
    }));

  it('is reported by the commands', async () => {
    const { database } = JSON.parse(await app.verb('status', '--json')) as Status;
    assert.equal(database.topology, 'galera');
    assert.deepEqual(database.members?.map(({ role, state }) => `${role} ${state}`).toSorted(), [
      'primary ready',
      'replica ready',
      'replica ready',
    ]);
    const said = await app.verb('database', 'status');
    assert.match(said, /would take over: it has every write/);
    assert.ok(said.includes((await clusterOf()) ?? 'no cluster'), said);
    assert.match(await app.verb('database', 'url'), /^mysql:\/\/ledger-database\.[a-z]+\.svc:3306\/ledger$/m);
    assert.match(await app.verb('database', 'url', '--read'), /:3308\/ledger$/m);
  });

  /** Kills all pods in random order. The first may or may not be back when the last one dies. */
  async function killAll(random: Random): Promise<void> {
    const pods = (await app.pods()).map(({ metadata }) => metadata);
    const spread = random.pick(SPREAD);
    await Promise.all(
      pods.map(async (pod) => {
        await delay(random.next() * spread);
        await holdfast.client.remove(RESOURCE_TYPES.Pod, pod, { gracePeriodSeconds: 0 });
      }),
    );
    await app.until('new pods are there', async () => {
      const now = await app.pods();
      return (
        now.length === SERVERS && !now.some(({ metadata }) => pods.some(({ uid }) => uid === metadata.uid))
      );
    });
  }

  it(`recovers by itself when all its pods are killed, ${ENDS} times (seed ${SEED})`, async (t) => {
    const random = randomFrom(SEED);
    const cluster = await clusterOf();
    for (let n = 0; n < ENDS; n += 1)
      await writers.outlast(t, async () => {
        await killAll(random);
        await writers.goOn();
        await app.well(SERVERS);
        assert.equal(await clusterOf(), cluster, 'it is the same cluster');
      });
    t.diagnostic(`${writers.acknowledged.length} writes were acknowledged`);
  });

  it('changes to replication', (t) =>
    writers.outlast(t, () => app.become({ ...GALERA, topology: 'replication' })));
}
