/** A session gets the same answers through the SQL proxy as directly, however often it moves. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import * as fc from 'fast-check';
import { LastResults } from '../src/state/last-results.ts';
import { SessionState } from '../src/state/session-state.ts';
import { SettingsLog } from '../src/state/settings-log.ts';
import { inSoak } from '@holdfast/testing/soak';
import { Differential } from './differential.ts';
import { scripts } from './habits.ts';
import { ACCOUNT, ProxiedServer } from './proxied-server.ts';
import { bytes, describe, int32, RawClient } from './raw-client.ts';

const seed = Number(process.env['HOLDFAST_SEED'] ?? 1);
const SESSIONS = Number(process.env['HOLDFAST_SESSIONS'] ?? inSoak(2_000, 120));

let proxied: ProxiedServer;
const BINARY_LOG = ['--log-bin=binlog', '--binlog-format=ROW', '--log-bin-trust-function-creators'];
const NO_SYNC = ['--sync-binlog=0', '--debug-no-sync'];
before(async () => {
  proxied = await ProxiedServer.start([...BINARY_LOG, ...NO_SYNC]);
});
after(() => proxied.close());

for (const hasHidingCode of [false, true]) {
  const schema = hasHidingCode ? 'with code that hides state' : 'with ordinary stored code';
  test(`generated sessions get equal answers across moves, and only those that hold something stay, ${schema}`, async (t) => {
    const differential = await new Differential(proxied).createSchema(hasHidingCode);
    assert.ifError(await differential.search(scripts(['move']), { seed, numRuns: SESSIONS / 4 }));
    const { sessions, complete, moves } = differential.total;
    t.diagnostic(JSON.stringify(differential.total));
    assert.ok(complete > 0.8 * sessions && moves > sessions);
  });

  test(`generated sessions get equal answers or an error across crashes, ${schema}`, async (t) => {
    const differential = await new Differential(proxied).createSchema(hasHidingCode);
    const options = { seed, numRuns: SESSIONS / 4 };
    assert.ifError(await differential.search(scripts(['crash'], ['pause', 'crash'], ['move']), options));
    t.diagnostic(JSON.stringify(differential.total));
    assert.ok(hasHidingCode || differential.total.crashes > 0);
  });
}

test('the warnings from before a move are listed whatever sql_select_limit is', async () => {
  const differential = await new Differential(proxied).createSchema();
  const steps = [
    { query: `SET sql_select_limit = 1; DO 'a' + 1, 'b' + 1` },
    { event: 'move' },
    { query: 'SHOW WARNINGS' },
  ] as const;
  const script = fc.constant({ deprecatesEof: true, tracksSession: false, habits: [steps] });
  assert.ifError(await differential.search(script, { numRuns: 1 }));
});

test('a proxy that forgets a setting or the last results, or keeps clean sessions from moving, is caught', async (t) => {
  const differential = await new Differential(proxied).createSchema();
  const search = (event: 'move' | 'crash') =>
    differential.search(scripts([event]), { seed, numRuns: 2_000, endOnFailure: true });
  t.mock.method(SettingsLog.prototype, 'add', () => true);
  assert.match(String(await search('crash')), /proxied:/);
  t.mock.restoreAll();
  t.mock.method(LastResults.prototype, 'restoreSql', () => 'DO 0');
  assert.match(String(await search('move')), /proxied:/);
  t.mock.restoreAll();
  t.mock.getter(SessionState.prototype, 'hasOpenWork', () => true);
  assert.match(String(await search('move')), /holds nothing/);
});

test('commands, rows and files of more than one packet arrive whole', async () => {
  await proxied.admin.query('CREATE OR REPLACE TABLE app.large (b LONGBLOB)');
  const run = async (client: RawClient, move: () => Promise<void>): Promise<string[]> => {
    const responses: Buffer[][] = [];
    // A payload of exactly 0xFFFFFF bytes is followed by an empty packet.
    for (const length of [0xff_ff_ff - 15, 0xff_ff_ff - 4, 20_000_000]) {
      responses.push(await client.query(`SELECT MD5('${'é@;'.repeat(length).slice(0, length)}')`));
      await move();
      responses.push(await client.query(`SELECT REPEAT(x'FE', ${length})`));
    }
    const id = (await client.run(bytes([0x16], 'SELECT MD5(?)')))[0]?.subarray(1, 5) ?? '';
    await move();
    const value = Buffer.alloc(17_000_000, 'ab');
    responses.push(
      await client.run(
        bytes([0x17], id, [0], int32(1), [0, 1, 0xfc, 0, 0xfe], int32(value.length), int32(0), value),
      ),
    );
    responses.push(
      await client.query(
        `LOAD DATA LOCAL INFILE 'f' INTO TABLE large`,
        Buffer.alloc(5_000_000, `${'x'.repeat(9_999)}\n`),
      ),
    );
    await move();
    responses.push(await client.query('SELECT * FROM large'), await client.query('DELETE FROM large'));
    client.close();
    return responses.map(describe);
  };
  const direct = await run(await RawClient.open(proxied.server.port, ACCOUNT), async () => undefined);
  assert.doesNotMatch(direct.join(), /error \d/);
  assert.deepEqual(await run(await proxied.open(), () => proxied.move()), direct);
});
