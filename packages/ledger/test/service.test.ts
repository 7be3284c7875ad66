/** Tests the ledger's HTTP API and TypeScript client, and its response to a tampered log. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdir, readFile, rm } from 'node:fs/promises';
import { get, type IncomingMessage } from 'node:http';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { after, before, describe, it } from 'node:test';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { AWAIT_SUBMISSION, entryTable, headTable, itemTable, sequencerTable } from '@holdfast/mariadb/tables';
import {
  LedgerConflictError,
  LedgerRefusedError,
  LedgerUnavailableError,
  verifyConsistency,
  verifyInclusion,
  type Entry,
  type Ledger,
  type NewEntry,
} from '../src/client/index.ts';
import { TOKEN_HEADER } from '../src/service/forward.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { freePort } from '@holdfast/testing/free-port';
import { startMariadb, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';
import { soak } from '@holdfast/testing/soak';
import { LedgerProcesses } from './ledger-processes.ts';

describe('the ledger', () => {
  let server: TestServer;
  let database: Connection;
  let ledgers: LedgerProcesses;
  let ledger: Ledger;
  before(async () => {
    server = await startMariadb();
    ledgers = await LedgerProcesses.create();
    await ledgers.start('one', server.url());
    await ledgers.until('one', 'leading');
    ledger = ledgers.client('one');
    database = await createConnection(server.url());
  });
  after(async () => {
    await database.end();
    await ledgers[Symbol.asyncDispose]();
    await server.close();
  });

  async function ask(path: string, body?: unknown, url = ledgers.url('one')): Promise<[number, unknown]> {
    const request = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`${url}${path}`, request);
    return [response.status, await response.json()];
  }

  it('gives the same receipt for the same key, for ever', async () => {
    const entry = { key: 'Ünï/code ?', payload: '{"cents":1}' };
    const [status, receipt] = await ask('/logs/keys/entries', entry);
    assert.equal(status, 200);
    assert.deepEqual(await ask('/logs/keys/entries', entry), [200, receipt]);
    assert.deepEqual(await ledger.append('keys', entry), receipt);
    assert.deepEqual(await ledger.receipt('keys', entry.key), receipt);
    const other = { ...entry, payload: '{"cents":2}' };
    assert.equal((await ask('/logs/keys/entries', other))[0], 409);
    await assert.rejects(ledger.append('keys', other), LedgerConflictError);
    // This also holds for duplicates in the same batch.
    const twice = ['a', 'a', 'b'].map((payload) => ({ key: 'twice', payload }));
    const [, { results }] = (await ask('/logs/keys/batch', { entries: twice })) as [
      number,
      { results: { status: number; seq?: number }[] },
    ];
    assert.deepEqual(
      results.map((result) => [result.status, result.seq]),
      [
        [200, 2],
        [200, 2],
        [409, undefined],
      ],
    );
  });

  it('also accepts its secret in a header, which proxies do not log', async () => {
    const { origin, pathname } = new URL(ledgers.url('one'));
    const status = async (token: string): Promise<number> =>
      (await fetch(`${origin}/logs`, { headers: { [TOKEN_HEADER]: token } })).status;
    assert.deepEqual([await status(decodeURIComponent(pathname.slice(1))), await status('')], [200, 401]);
  });

  it('rejects invalid input with a reason', async () => {
    const cases: [path: string, body: unknown, status: number, word: RegExp][] = [
      ['/logs/Orders/entries', { key: 'a', payload: '' }, 400, /a log's name/],
      ['/logs/orders/entries', { payload: '' }, 400, /^key: expected a text of 1 to 190/],
      ['/logs/orders/entries', { key: 'a', payload: {} }, 400, /^payload: expected a text/],
      ['/logs/orders/entries', { key: 'a', payload: '\ud800' }, 400, /^payload: expected a text/],
      [
        '/logs/orders/entries',
        { key: 'a', payload: 'ü'.repeat(32_768) },
        413,
        /65536 bytes, and the limit is 65535/,
      ],
      ['/logs/orders/batch', { entries: [] }, 400, /1 to 1000 entries/],
      ['/logs/orders', undefined, 404, /there is no log orders yet/],
      ['/orders', undefined, 404, /docs\/guides\/ledger\.md/],
    ];
    for (const [path, body, status, word] of cases) {
      const [found, answer] = await ask(path, body);
      assert.equal(found, status, path);
      assert.match(String(Object(answer).error), word);
    }
    const stranger = new URL(ledgers.url('one')).origin;
    assert.equal((await ask('/logs', undefined, `${stranger}/somebody`))[0], 401);
  });

  it('refuses a body that is not UTF-8', async () => {
    const body = Buffer.from('{"key":"a","payload":"Müller"}', 'latin1');
    const response = await fetch(`${ledgers.url('one')}/logs/orders/entries`, { method: 'POST', body });
    assert.deepEqual([response.status, /not UTF-8/.test(await response.text())], [400, true]);
  });

  it('validates each entry of a batch separately', async () => {
    const entries = ['a', 'x'.repeat(70_000), undefined, 'b'].map((payload, index) => ({
      key: `${index}`,
      payload,
    }));
    const [, answer] = await ask('/logs/mixed/batch', { entries });
    const { results } = answer as { results: { status: number; seq?: number }[] };
    assert.deepEqual(
      results.map(({ status, seq }) => seq ?? status),
      [1, 413, 400, 2],
    );
    const more = [...entries, { key: 'k'.repeat(9 * 2 ** 20), payload: '' }] as NewEntry[];
    const settled = await Promise.allSettled(more.map((entry) => ledger.append('mixed', entry)));
    assert.deepEqual(
      settled.map((one) =>
        one.status === 'fulfilled' ? one.value.seq : one.reason instanceof LedgerRefusedError,
      ),
      [1, true, true, 2, true],
    );
  });

  it('keeps more followers than its connections can queue, and sends each of them a new entry', async () => {
    const streams = await Promise.all(
      Array.from({ length: 1_200 }, (_, index) =>
        once(get(`${ledgers.url('one')}/logs/crowd-${index % 3}/follow`, { agent: false }), 'response').then(
          ([response]) => response as IncomingMessage,
        ),
      ),
    );
    const firsts = streams.map(async (stream) => {
      for await (const chunk of stream) if (String(chunk).includes('id: 1')) return true;
      return false;
    });
    for (const index of [0, 1, 2]) await ledger.append(`crowd-${index}`, { key: 'a', payload: '' });
    assert.equal((await Promise.all(firsts)).filter(Boolean).length, 1_200);
  });

  it('waits for inserted rows in the server while it is idle, without a lock, even after that wait was killed', async () => {
    const waiting = 'SELECT ID AS id FROM information_schema.PROCESSLIST WHERE INFO = ?';
    const waiter = async (): Promise<unknown> =>
      (await database.query<RowDataPacket[]>(waiting, [AWAIT_SUBMISSION]))[0][0]?.['id'];
    await eventually('it waits', async () => (await waiter()) !== undefined);
    await database.query(`LOCK TABLES ${itemTable} WRITE WAIT 1`);
    await database.query('UNLOCK TABLES');
    await database.query('KILL ?', [await waiter()]).catch(() => undefined);
    await database.query(`INSERT INTO ${itemTable} (log, entry_key, payload) VALUES ('idle', 'a', 'b')`);
    const head = `SELECT size FROM ${headTable} WHERE log = 'idle'`;
    await eventually(
      'it is numbered',
      async () => (await database.query<RowDataPacket[]>(head))[0].length > 0,
    );
  });

  it('makes only a key that an open transaction holds wait', async () => {
    await database.query('START TRANSACTION');
    const insert = `INSERT INTO ${itemTable} (log, entry_key, payload) VALUES ('busy', 'taken', 'a')`;
    await database.query(insert);
    const taken = ledger.append('busy', { key: 'taken', payload: 'a' });
    assert.equal((await ledger.append('busy', { key: 'free', payload: '' })).seq, 1);
    assert.equal((await ask('/logs/busy/entries', { key: 'taken', payload: 'a' }))[0], 503);
    await database.query('COMMIT');
    assert.equal((await taken).seq, 2);
    await assert.rejects(database.query(insert), /Duplicate entry/);
  });

  it('rejects entries beyond its queue limit, with Retry-After', async () => {
    // Nothing is numbered while the sequencer's row is locked.
    await database.query('START TRANSACTION');
    await database.query(`SELECT * FROM ${sequencerTable} FOR UPDATE`);
    const entries = Array.from({ length: 1_000 }, (_, index) => ({ key: `${index}`, payload: '' }));
    const full = Promise.withResolvers<Response>();
    const requests = Array.from({ length: 22 }, async (_, request) => {
      const body = JSON.stringify({
        entries: entries.map(({ key }) => ({ key: `${request}-${key}`, payload: '' })),
      });
      const response = await fetch(`${ledgers.url('one')}/logs/full/batch`, { method: 'POST', body });
      if (response.status === 429) full.resolve(response);
      return response.status;
    });
    assert.equal((await full.promise).headers.get('retry-after'), '1');
    await database.query('ROLLBACK');
    const statuses = new Set(await Promise.all(requests));
    assert.ok(statuses.has(200), 'what was taken is numbered');
  });

  it('can be followed from any entry, even by a slow client', async () => {
    const payload = 'x'.repeat(20_000);
    const end = new AbortController();
    const slow = ledger.follow('followed', 2, end.signal);
    const first = slow.next();
    for (let n = 1; n <= 300; n += 1) void ledger.append('followed', { key: String(n), payload });
    assert.equal((await first).value?.seq, 2);
    await ledger.receipt('followed', '300');
    for (let seq = 3; seq <= 300; seq += 1) assert.equal((await slow.next()).value?.seq, seq);
    end.abort();
  });

  it('gives proofs that verify with the public key', async () => {
    for (let n = 1; n <= 700; n += 1) void ledger.append('proved', { key: String(n), payload: `${n}` });
    await ledger.receipt('proved', '700');
    const { publicKey } = await ledger.state('proved');
    const earlier = await ledger.checkpoint('proved', 300);
    for (const seq of [1, 256, 257, 513, 700]) {
      const [entry] = await ledger.read('proved', seq, 1);
      assert.equal(verifyInclusion(await ledger.prove('proved', seq), publicKey, entry).size, 700);
    }
    assert.equal(verifyConsistency(earlier, await ledger.consistency('proved', 300), publicKey).size, 700);
  });

  it('erases a payload only for a client that may, and every proof stays valid', async () => {
    const entry = { key: 'ann', payload: 'Ann, 12 Long Road' };
    const receipt = await ledger.append('persons', entry);
    const before = await ledger.prove('persons', 1);
    await assert.rejects(ledger.erase('persons', 1), { cause: 403, message: /ledgerAccess: erase/ });
    assert.equal((await ledger.read('persons'))[0]?.payload, entry.payload);
    const erased: Entry = await ledgers.eraser('one').erase('persons', 1);
    assert.deepEqual([erased.payload, erased.salt, erased.hash], [null, null, receipt.hash]);
    assert.deepEqual(await ledger.prove('persons', 1), before);
    assert.deepEqual(await ledger.append('persons', entry), receipt);
    const [rows] = await database.query(`SELECT * FROM ${itemTable} WHERE payload LIKE '%Long Road%'`);
    assert.deepEqual(rows, []);
  });

  it('forwards appends to the leader, and takes over from it', async () => {
    await ledgers.start('two', server.url());
    await ledgers.until('two', 'standby');
    const second = ledgers.client('two');
    assert.equal((await second.append('passed', { key: 'a', payload: '' })).seq, 1);
    const { publicKey } = await second.state('passed');
    assert.equal(verifyInclusion(await second.prove('passed', 1), publicKey).size, 1);
    await ledgers.end('one', 'SIGTERM');
    assert.equal((await second.append('passed', { key: 'b', payload: '' })).seq, 2);
    assert.equal(verifyInclusion(await second.prove('passed', 2), publicKey).size, 2);
    await ledgers.start('one', server.url());
    await ledgers.until('one', 'standby');
    await ledgers.end('two', 'SIGTERM');
    await ledgers.until('one', 'leading');
  });

  it('leaves no client waiting at a process that finds another leader', async () => {
    const port = await freePort();
    await ledgers.start('late', server.url().replace(`:${server.port}/`, `:${port}/`));
    await ledgers.until('late', 'away');
    const answer = ask('/logs/late/entries', { key: 'a', payload: '' }, ledgers.url('late'));
    // Anything that it handles afterwards is ordered behind it.
    await ledgers.until('late', 'away');
    const proxy = createServer((client) =>
      pipeline(client, connect(server.port, '127.0.0.1'), client, () => undefined),
    );
    proxy.listen(port, '127.0.0.1');
    const [status, body] = await answer;
    assert.deepEqual(
      [status, /another ledger process is (now )?the sequencer/.test(JSON.stringify(body))],
      [503, true],
    );
    assert.equal((await ledgers.client('late').append('late', { key: 'a', payload: '' })).seq, 1);
    await ledgers.end('late');
    proxy.close();
  });

  it('signs no second history of a log that is exchanged while it runs', async () => {
    for (const log of ['real', 'fake']) await ledger.append(log, { key: 'a', payload: log });
    const first = await ledger.checkpoint('real');
    const swap = async (): Promise<void> => {
      for (const table of [itemTable, entryTable, headTable])
        for (const [from, to] of [
          ['real', 'swap'],
          ['fake', 'real'],
          ['swap', 'fake'],
        ])
          await database.query(`UPDATE ${table} SET log = ? WHERE log = ?`, [to, from]);
    };
    const isRefused = (error: unknown): boolean => error instanceof LedgerRefusedError && error.cause === 409;
    await swap();
    assert.equal(await ledger.checkpoint('real'), first);
    await assert.rejects(ledger.prove('real', 1), isRefused);
    await ledgers.until('one', 'halted');
    for (const log of ['real', 'proved']) await assert.rejects(ledger.checkpoint(log), isRefused);
    await swap();
    await ledgers.until('one', 'leading');

    // After that check the sequencer has no head in memory, so the next append reads the exchanged one.
    await swap();
    const appended = ledger.append('real', { key: 'b', payload: '' });
    await ledgers.until('one', 'halted');
    await swap();
    assert.equal((await appended).seq, 2);
    const { publicKey } = await ledger.state('real');
    assert.equal(verifyConsistency(first, await ledger.consistency('real', 1), publicKey).size, 2);
  });

  it('serves no row that was inserted beyond the head of a log, and halts', async () => {
    await ledger.append('stray', { key: 'a', payload: '' });
    await database.query(
      `INSERT INTO ${itemTable} (log, entry_key, queued, payload) VALUES ('stray', 'b', 0, 'forged')`,
    );
    await database.query(`INSERT INTO ${entryTable} VALUES ('stray', 2, LAST_INSERT_ID(), 1, NULL, '')`);
    assert.equal((await ledger.read('stray')).length, 1);
    assert.equal((await ask('/logs/stray/receipts/b'))[0], 404);
    await assert.rejects(ledger.checkpoint('stray'), LedgerRefusedError);
    assert.match(String((await ledgers.until('one', 'halted')).problem), /contradict each other/);
    await database.query(`DELETE FROM ${entryTable} WHERE log = 'stray' AND seq = 2`);
    await ledgers.until('one', 'leading');
  });

  it('adds nothing to a log that was shortened or changed, and says so', async () => {
    for (const key of ['a', 'b', 'c']) await ledger.append('checked', { key, payload: key });
    const file = join(ledgers.folder, 'checkpoints', 'checked.checkpoint');
    await eventually('the checkpoint is kept', async () =>
      (await readFile(file, 'utf8').catch(() => '')).includes('shop/checked\n3\n'),
    );
    const before = await ledger.state('checked');
    const restart = async (): Promise<void> => {
      await ledgers.end('one', 'SIGTERM');
      await ledgers.start('one', server.url());
    };
    const change = `UPDATE ${entryTable} SET time = time + ? WHERE log = 'checked' AND seq = 2`;
    await database.query(change, [1]);
    await restart();
    assert.match(String((await ledgers.until('one', 'halted')).problem), /first 3 entries are not those/);
    const impatient = ledgers.client('one', 1_000);
    await assert.rejects(impatient.append('other', { key: 'a', payload: '' }), LedgerUnavailableError);
    await database.query(change, [-1]);
    await ledgers.until('one', 'leading');
    // This changes only the payload of one entry in the middle of a longer log.
    const forge = `UPDATE ${itemTable} SET payload = ? WHERE log = 'proved' AND entry_key = '5'`;
    await database.query(forge, ['6']);
    await restart();
    assert.match(
      String((await ledgers.until('one', 'halted')).problem),
      /the log proved was shortened or changed/,
    );
    await database.query(forge, ['5']);
    await ledgers.until('one', 'leading');
    await database.query(`DELETE FROM ${headTable} WHERE log = 'checked'`);
    await restart();
    const { problem = '' } = await ledgers.until('one', 'halted');
    assert.match(
      problem,
      /the log checked was shortened or changed: it had 3 entries, and the database has none/,
    );
    assert.ok(problem.includes(`remove ${file}`), problem);
    // Without its checkpoint the log starts again under a new origin.
    for (const table of [entryTable, itemTable])
      await database.query(`DELETE FROM ${table} WHERE log = 'checked'`);
    await rm(file);
    await ledgers.until('one', 'leading');
    assert.equal((await ledger.append('checked', { key: 'a', payload: '' })).seq, 1);
    const origins = [before, await ledger.state('checked')].map(({ publicKey }) => publicKey.split('+')[0]);
    assert.notEqual(origins[0], origins[1]);
  });

  // This comes last, because a check recomputes fewer entries of each log when there are many.
  soak('keeps the checkpoints of 1,000 logs', async (t) => {
    const logs = Array.from({ length: 1_000 }, (_, index) => `many-${index}`);
    await database.query(`INSERT INTO ${itemTable} (log, entry_key, payload) VALUES ?`, [
      logs.map((log) => [log, 'a', '']),
    ]);
    await ledger.receipt('many-999', 'a');
    const numbered = performance.now();
    await eventually('each has its checkpoint', async () => {
      const files = await readdir(join(ledgers.folder, 'checkpoints'));
      return files.filter((name) => /^many-\d+\.checkpoint$/.test(name)).length === logs.length;
    });
    const stored = performance.now();
    assert.deepEqual(await ledger.check(), []);
    t.diagnostic(
      `stored after ${Math.round(stored - numbered)} ms, compared in ${Math.round(performance.now() - stored)} ms`,
    );
  });
});
