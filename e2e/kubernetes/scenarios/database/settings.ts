/**
 * Changes `database.settings` and `database.upgradeTo` of an App while clients write. Each test continues from the previous
 * one.
 */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { conditionOf, PORTS } from '@holdfast/kubernetes/drills';
import { parseConnectionUrl } from '@holdfast/mariadb';
import type { AddressWriters } from '../../support/address-writers.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { ReplicatedApp } from '../../support/replicated-app.ts';

const DYNAMIC = { max_allowed_packet: '64M', max_connections: 99, long_query_time: 0.5, userstat: true };
const VALUES = 'SELECT @@max_allowed_packet, @@max_connections, @@long_query_time, @@userstat';

export function settings(resources: AsyncDisposableStack): void {
  let app: ReplicatedApp;
  let writers: AddressWriters;
  let topology = 'single';

  before(async () => {
    const holdfast = await sharedHoldfast.get();
    app = resources.use(await ReplicatedApp.start(holdfast, 'settings', { upgradeTo: '10.11' }));
    await app.apply({ topology });
    await app.ready();
    writers = resources.use(await app.writers());
  });

  const apply = (settings: object, more = {}): Promise<void> => app.apply({ topology, settings, ...more });
  const uids = async (): Promise<unknown[]> => (await app.pods()).map(({ metadata }) => metadata.uid);

  async function at(host: string | undefined, sql: string): Promise<string> {
    const { user, password } = parseConnectionUrl(await app.url());
    const port = topology === 'single' ? PORTS.database : PORTS.member;
    const connection = await createConnection({ host: host ?? '', port, user, password, database: 'ledger' });
    const [rows] = await connection.query<RowDataPacket[]>(sql).finally(() => connection.destroy());
    return Object.values(rows[0] ?? {}).join(' ');
  }

  function untilAll(sql: string, expected: string): Promise<void> {
    return app.until(`${sql} is ${expected} on every server`, async () => {
      const found = await Promise.all(
        (await app.pods()).map(({ status }) => at(status?.podIP, sql).catch(String)),
      );
      return found.length > 0 && found.every((value) => value === expected);
    });
  }

  async function isRefused(change: Promise<void>, message: RegExp): Promise<void> {
    const pods = await uids();
    await change;
    await app.until(`the App is stalled: ${String(message)}`, async () =>
      message.test(
        conditionOf({ status: { conditions: [...(await app.conditions())] } }, 'Stalled')?.message ?? '',
      ),
    );
    assert.deepEqual(await uids(), pods);
  }

  it('gives a single server its first settings without a restart, and runs its events', async () => {
    const pods = await uids();
    await apply(DYNAMIC);
    await app.ready();
    await untilAll(`${VALUES}, @@event_scheduler`, '67108864 99 0.5 1 ON');
    assert.deepEqual(await uids(), pods);
  });

  it('reports a refused or misspelt setting, and applies none of the others', async () => {
    await isRefused(apply({ sync_binlog: 0 }), /sync_binlog: remove it/);
    await isRefused(
      apply({ max_conections: 5, back_log: 99, userstat: false }),
      /did you mean "max_connections"/,
    );
    await untilAll(VALUES, '67108864 99 0.5 1');
  });

  it('gives clones the settings', async () => {
    topology = 'replication';
    await apply({ ...DYNAMIC, innodb_ft_min_token_size: 2 });
    await app.ready();
    await app.well(3);
    await untilAll(`${VALUES}, @@innodb_ft_min_token_size, LEFT(VERSION(), 5)`, '67108864 99 0.5 1 2 10.11');
  });

  it('resets removed settings on every member without a restart', async () => {
    const pods = await uids();
    await apply({ innodb_ft_min_token_size: 2 });
    await untilAll(VALUES, '16777216 556 10 0');
    assert.deepEqual(await uids(), pods);
  });

  it('upgrades to 11.8 with the primary last', async (t) => {
    const { primary } = await app.lease();
    const since = performance.now();
    await apply({ max_connections: 99 }, { upgradeTo: '11.8' });
    await app.ready();
    await app.well(3);
    await untilAll("SELECT VERSION() LIKE '11.8.%', @@max_connections, @@innodb_ft_min_token_size", '1 99 3');
    const byAge = (await app.pods())
      .map(({ metadata }) => `${metadata.creationTimestamp} ${metadata.name}`)
      .toSorted();
    assert.ok(byAge.at(-1)?.endsWith(` ${primary}`), byAge.join());
    await writers.goOn();
    t.diagnostic(`writes waited for ${writers.longestPause(since)} ms at most`);
    assert.deepEqual(await writers.contradictions(), []);
  });

  it('refuses a series that the image lacks', () =>
    isRefused(apply({ max_connections: 99 }, { upgradeTo: '12.3' }), /image has MariaDB 10\.11 and 11\.8/));
}
