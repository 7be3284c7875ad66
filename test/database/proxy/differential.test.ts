/** A session gets the same answers through the SQL proxy as directly, however often it moves. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { SessionJournal } from '../../../src/database/proxy/state/session-journal.ts';
import { SessionState } from '../../../src/database/proxy/state/session-state.ts';
import { NO_RESULTS } from '../../../src/database/proxy/state/last-results.ts';
import { inSoak } from '../../support/soak.ts';
import { compare } from './differential.ts';
import { ACCOUNT, ProxiedServer } from './proxied-server.ts';
import { bytes, describe, int32, RawClient } from './raw-client.ts';

const SEEDS = inSoak(1_000, 24);

let proxied: ProxiedServer;
before(async () => void (proxied = await ProxiedServer.start()));
after(() => proxied.close());

test('random commands get equal answers, with moves and crashes in between', async (t) => {
  const total = { equal: 0, moves: 0 };
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const { difference, equal, moves } = await compare(proxied, seed);
    assert.equal(difference, undefined);
    total.equal += equal;
    total.moves += moves;
  }
  t.diagnostic(JSON.stringify(total));
  assert.ok(total.equal > 20 * SEEDS && total.moves > 2 * SEEDS, JSON.stringify(total));
});

test('a proxy that forgets settings or the last results is caught', async (t) => {
  const isCaught = async (): Promise<boolean> => {
    for (let seed = 1; seed <= SEEDS; seed += 1)
      if ((await compare(proxied, seed)).difference !== undefined) return true;
    return false;
  };
  const forgetting = t.mock.method(SessionJournal.prototype, 'record', () => undefined);
  assert.ok(await isCaught());
  forgetting.mock.restore();
  t.mock.method(SessionState.prototype, 'noteResults', function (this: SessionState) {
    this.results = NO_RESULTS;
  });
  assert.ok(await isCaught());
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
