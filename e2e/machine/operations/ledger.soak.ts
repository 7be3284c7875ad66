/** An application with a ledger on this machine, as its user sees it. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createConnection, type Connection } from 'mysql2/promise';
import { parseCheckpoint } from '@holdfast/ledger/checkpoints';
import type { Entry, Receipt } from '@holdfast/ledger/client';
import { AppFolder, killNow, VERB_TIMEOUT_MS } from '@holdfast/machine/testing/app-folder';
import { syncTablePrivileges } from '@holdfast/mariadb/accounts';
import { ledgerTables } from '@holdfast/mariadb/tables';
import { eventually } from '@holdfast/router/testing/haproxy';
import { program } from '@holdfast/testing/programs';
import { services } from '@holdfast/testing/services';

const YAML = `
name: app
services:
  web:
    run: ${JSON.stringify(services.counter)}
    instances: { min: 1, max: 1 }
  other: { run: sleep 3600, port: none, instances: { min: 1 }, ledgerAccess: erase }
database: { topology: single }
migrations: { path: ./migrations }
ledger: { store: database }
`;

test('the ledger runs beside the application, and is used from the command line', async () => {
  await using app = await AppFolder.create(YAML, {
    files: { 'migrations/V1__orders.sql': 'CREATE TABLE orders (id INT PRIMARY KEY);\n' },
  });
  await app.must('up', '--detach');
  const append = (key: string, input: string): Receipt => {
    const args = [program, 'ledger', 'append', 'orders', '--key', key];
    return JSON.parse(
      spawnSync(process.execPath, args, { cwd: app.path, input, encoding: 'utf8' }).stdout,
    ) as Receipt;
  };
  const receipt = append('first', 'two\nlines\n');
  assert.deepEqual([receipt.log, receipt.seq, receipt.key], ['orders', 1, 'first']);

  const pid = app.pids()['ledger'] ?? 0;
  killNow(pid);
  await eventually('it is started again', async () => {
    const { ledger, state } = await app.status();
    return state === 'ready' && ledger?.pid !== undefined && ledger.pid !== pid;
  });
  assert.deepEqual(append('first', 'two\nlines\n'), receipt);
  assert.equal(append('second', '').seq, 2);

  const tail = (await app.must('ledger', 'tail', 'orders', '--from', '1', '--json')).stdout;
  const entries = tail
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Entry);
  assert.deepEqual(
    entries.map(({ seq, key, payload }) => [seq, key, payload]),
    [
      [1, 'first', 'two\nlines\n'],
      [2, 'second', ''],
    ],
  );
  assert.match((await app.must('ledger', 'verify', 'orders')).stdout, /whole and unchanged: 2 entries/);
  await offline(app, tail);
  // The ledger's tables do not count as schema drift.
  assert.match((await app.must('migrate', 'verify')).stdout, /\S/);

  const environment = await readFile(`/proc/${app.pids()['web-1']}/environ`, 'utf8');
  const [, url = ''] = /(?:^|\0)LEDGER_URL=([^\0]+)/.exec(environment) ?? [];
  assert.equal((await fetch(`${url}/logs/orders/entries/1`)).status, 200);
  const [, databaseUrl = ''] = /(?:^|\0)DATABASE_URL=([^\0]+)/.exec(environment) ?? [];
  const migratorUrl = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();
  const migrator = await createConnection(migratorUrl);
  await migrator.query(
    'CREATE VIEW numbered AS SELECT seq, payload FROM holdfast_ledger_item i JOIN holdfast_ledger_entry e ON e.item = i.id',
  );
  await migrator.query('CREATE VIEW own_orders AS SELECT id FROM orders');
  await migrator.end();
  await syncTablePrivileges(migratorUrl);
  await onlySubmits(databaseUrl, 'a');
  // A server creates its accounts again when it starts. The very first connection must not get more.
  const web = app.pids()['web-1'];
  killNow(app.pids()['database'] ?? 0);
  await onlySubmits(databaseUrl, 'b');
  assert.equal(app.pids()['web-1'], web, 'services outlast a crash of the database');
  await accessIsAskedFor(app, url);
  await continuesUnderNewOrigin(app, migratorUrl);

  await app.edit('ledger: { store: database }\n', '');
  await app.must('up', '--detach');
  await eventually('it has ended', () => app.pids()['ledger'] === undefined);
  await app.must('down');
  await app.requireEnded();
  // After a restore of the whole folder, a log gets its new origin before anything runs.
  await app.must('ledger', 'new-origin', 'orders', '--yes');
  assert.equal(existsSync(`${app.state.root}/ledger/orders.checkpoint`), false);
});

/** Only `other` may erase, and it loses the database and the ledger when it gives up its account. */
async function accessIsAskedFor(app: AppFolder, ledgerUrl: string): Promise<void> {
  const variables = async (): Promise<Record<string, string>> =>
    JSON.parse(
      (await app.must('run', 'other', '--', process.execPath, '-p', 'JSON.stringify(process.env)')).stdout,
    ) as Record<string, string>;
  const erase = async (url: string): Promise<number> =>
    (await fetch(`${url}/logs/orders/entries/2`, { method: 'DELETE' })).status;
  const { LEDGER_URL = '', DATABASE_URL = '' } = await variables();
  assert.equal(await erase(ledgerUrl), 403);
  await eventually('the other service erases', async () => (await erase(LEDGER_URL)) === 200);
  await app.must('ledger', 'erase', 'orders', '2');

  await app.edit('ledgerAccess: erase', 'databaseAccount: false');
  await app.must('up', '--detach');
  const left = Object.keys(await variables()).filter((name) => /^(DATABASE|LEDGER)_/.test(name));
  assert.deepEqual(left, []);
  await assert.rejects(createConnection(DATABASE_URL), { errno: 1045 });
}

/** The entries, a checkpoint and the public key are enough to verify a log. */
async function offline(app: AppFolder, tail: string): Promise<void> {
  await app.write('entries.jsonl', tail);
  await app.write('forged.jsonl', tail.replace('lines', 'tales'));
  const key = (await app.must('ledger', 'key', 'orders')).stdout.trim();
  await app.write('checkpoint', (await app.must('ledger', 'checkpoint', 'orders')).stdout);
  const verify = (entries: string): ReturnType<AppFolder['run']> =>
    app.run([
      'ledger',
      'verify',
      'orders',
      '--public-key',
      key,
      '--checkpoint',
      'checkpoint',
      '--entries',
      entries,
    ]);
  assert.equal((await verify('entries.jsonl')).code, 0);
  const { code, stdout } = await verify('forged.jsonl');
  assert.equal(code, 1);
  assert.match(stdout, /the payload of entry 1 is not the one that was appended/);
}

/** A service can write its own tables and submit entries, and can change nothing of the ledger. */
async function onlySubmits(url: string, key: string): Promise<void> {
  const service = await firstConnection(url);
  for (const sql of [
    'INSERT INTO orders VALUES (1)',
    'UPDATE own_orders SET id = 2',
    'DELETE FROM orders',
    `INSERT INTO holdfast_ledger_item (log, entry_key, payload) VALUES ('own', '${key}', '')`,
    'SELECT e.seq FROM holdfast_ledger_item i JOIN holdfast_ledger_entry e ON e.item = i.id',
  ])
    await service.query(sql);
  for (const sql of [
    ...ledgerTables.flatMap((table) => [`DELETE FROM ${table}`, `TRUNCATE ${table}`, `DROP TABLE ${table}`]),
    "UPDATE holdfast_ledger_item SET payload = 'forged'",
    "UPDATE numbered SET payload = 'forged'",
    'UPDATE holdfast_ledger_entry SET salt = NULL',
    'UPDATE holdfast_ledger_sequencer SET epoch = epoch + 1',
    "INSERT INTO holdfast_ledger_head VALUES ('forged', 0, 0, 0, '')",
    "INSERT INTO holdfast_ledger_item (log, entry_key, payload, queued) VALUES ('own', 'c', '', 0)",
    "REPLACE INTO holdfast_ledger_item (log, entry_key, payload) VALUES ('own', 'a', 'forged')",
    "INSERT INTO holdfast_ledger_item (log, entry_key, payload) VALUES ('own', 'a', '') ON DUPLICATE KEY UPDATE payload = 'forged'",
  ])
    await assert.rejects(service.query(sql), /command denied/, sql);
  await service.end();
}

async function firstConnection(url: string): Promise<Connection> {
  const signal = AbortSignal.timeout(VERB_TIMEOUT_MS);
  for (;;) {
    const connection = await createConnection(url).catch(() => undefined);
    if (connection !== undefined) return connection;
    await sleep(2, undefined, { signal });
  }
}

/** The database loses the second entry of `orders`, as after a restore. */
async function continuesUnderNewOrigin(app: AppFolder, migratorUrl: string): Promise<void> {
  const migrator = await createConnection(migratorUrl);
  const { origin } = parseCheckpoint(await readFile(`${app.path}/checkpoint`, 'utf8'));
  const { root } = parseCheckpoint((await app.must('ledger', 'checkpoint', 'orders', '--size', '1')).stdout);
  await migrator.query("DELETE FROM holdfast_ledger_entry WHERE log = 'orders' AND seq = 2");
  await migrator.query("DELETE FROM holdfast_ledger_item WHERE entry_key = 'second'");
  const damaged = await app.run(['ledger', 'new-origin', '--yes']);
  assert.deepEqual([damaged.code, /contradict each other/.test(damaged.stderr)], [2, true], damaged.stderr);
  await migrator.query("UPDATE holdfast_ledger_head SET size = 1, frontier = ? WHERE log = 'orders'", [root]);
  await migrator.end();

  const asked = await app.run(['ledger', 'new-origin']);
  assert.deepEqual([asked.code, /receipt 2 is lost/.test(asked.stdout)], [2, true], asked.stderr);
  const verified = await app.run(['ledger', 'verify', 'orders']);
  assert.equal(verified.code, 1);
  assert.match(verified.stdout, /it has 1 entries, and had 2 when its checkpoint was signed/);
  await app.must('ledger', 'new-origin', '--yes');
  const after = parseCheckpoint((await app.must('ledger', 'checkpoint', 'orders')).stdout);
  assert.deepEqual([after.size, after.origin === origin], [1, false]);
}
