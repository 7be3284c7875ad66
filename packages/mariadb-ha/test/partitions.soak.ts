/**
 * Puts each member in its own network namespace and partitions the network. Nothing is refused or closed: packets are
 * just lost. Writes must resume, and no client may see anything that a single server could not have shown.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { connected } from './connected.ts';
import { Machines } from './machines.ts';
import type { ReplicatedDatabase } from './replicated.ts';
import { SlowNetwork } from './slow-network.ts';
import { keepsWrites } from './under-writes.ts';
import { until } from '@holdfast/testing/command';

/**
 * A former Galera writer whose commits hang is killed while it becomes read-only. The next fault would then overlap
 * with that one.
 */
function isReadOnly(database: ReplicatedDatabase, id: string): Promise<void> {
  const ask = async (): Promise<boolean> => {
    await using connection = await connected(database, id);
    const [[row]] = await connection.query<RowDataPacket[]>('SELECT @@read_only + 0 AS refuses');
    return Number(row?.['refuses']) === 1;
  };
  return until(
    () => `${id} is read-only: ${database.logs()}`,
    () => ask().catch(() => false),
  );
}

for (const [topology, differences] of [
  ['replication', {}],
  ['galera', { isGalera: true }],
] as const)
  test(`with ${topology} the primary is cut off from everything, the next from the other servers only, and then the standby`, async (t) => {
    await using machines = await Machines.create(3);
    await keepsWrites(
      async (database, writers) => {
        const apart = async (id: string, isJoined: boolean): Promise<void> => {
          const { number } = database.members.find((member) => member.id === id) ?? assert.fail();
          await Promise.all([machines.join(number, isJoined), database.reachLease([id], isJoined)]);
        };
        for (const connect of [(id: string, is: boolean): Promise<void> => database.plug(id, is), apart]) {
          await database.complete();
          const { primary, epoch } = await database.healthy();
          await connect(primary ?? '', false);
          t.diagnostic(`writes went on after ${Math.round(await writers.goOn())} ms`);
          assert.notEqual((await database.changed(epoch)).primary, primary);
          await connect(primary ?? '', true);
          await isReadOnly(database, primary ?? '');
        }
        await database.complete();
        const id = (await database.healthy()).standby?.id ?? '';
        await database.plug(id, false);
        await until(
          () => `another server is the standby: ${database.logs()}`,
          async () => ![undefined, id].includes((await database.lease()).standby?.id),
        );
        await writers.goOn();
        await database.plug(id, true);
      },
      { ...differences, machines },
    );
  });

test('with 40 ms between the servers the primary dies, and the next one switches over', async () => {
  using network = new SlowNetwork();
  await keepsWrites(
    async (database, writers) => {
      await database.complete();
      const first = await database.healthy();
      database.killServer(first.primary ?? '');
      await database.changed(first.epoch);
      await writers.goOn();
      await database.complete();
      const second = await database.healthy();
      await database.want(second.standby?.id ?? '');
      await database.changed(second.epoch);
    },
    { reachedAt: (port) => network.reach(port) },
  );
});
