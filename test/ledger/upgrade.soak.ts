/** A ledger of version 0.2.0 continues under this version, while a service writes. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { AppFolder, VERB_TIMEOUT_MS } from '../support/app-folder.ts';
import { checkOut } from '../support/released.ts';
import { services } from '../support/services.ts';

const YAML = `
name: shop
services:
  web: { run: ${JSON.stringify(services.counter)}, instances: { min: 1, max: 1 } }
database: { topology: single }
migrations: { path: ./migrations }
ledger: { store: database }
`;

test('a log keeps its origin, key and receipts, and services lose only their privileges on the ledger', async () => {
  await using released =
    (await checkOut('c813e8b')) ?? assert.fail('this clone lacks c813e8b: git fetch --unshallow');
  await using app = await AppFolder.create(YAML, {
    files: { 'migrations/V1__orders.sql': 'CREATE TABLE orders (id SERIAL PRIMARY KEY);\n' },
  });
  const old = (...args: string[]): string =>
    execFileSync(process.execPath, [released.program, ...args], {
      cwd: app.path,
      timeout: VERB_TIMEOUT_MS,
      input: '',
      encoding: 'utf8',
    });
  old('up', '--detach');
  const receipt = old('ledger', 'append', 'orders', '--key', 'first');
  const key = old('ledger', 'key', 'orders');
  await app.write(
    'checkpoint',
    (JSON.parse(old('ledger', 'prove', 'orders', '1')) as { checkpoint: string }).checkpoint,
  );
  const url = old('database', 'url', '--login', 'web').trim();

  // Each write has a new connection, because a connection keeps the privileges that it started with.
  const done = new AbortController();
  const writing = (async () => {
    while (!done.signal.aborted) {
      const service = await createConnection(url);
      await service.query('INSERT INTO orders VALUES ()');
      await service.end();
    }
  })();
  const upgrading = async (): Promise<void> => {
    await app.must('up', '--detach');
    // The second controller adopts a server whose privileges are narrowed already.
    await app.killController();
    await app.must('up', '--detach');
  };
  await Promise.all([writing, upgrading().finally(() => done.abort())]);

  assert.equal((await app.must('ledger', 'append', 'orders', '--key', 'first')).stdout, receipt);
  await app.must('ledger', 'append', 'orders', '--key', 'second');
  assert.match(key, /^shop\/orders\+/);
  assert.equal((await app.must('ledger', 'key', 'orders')).stdout, key);
  const { stdout } = await app.must(
    'ledger',
    'verify',
    'orders',
    '--checkpoint',
    'checkpoint',
    '--public-key',
    key.trim(),
  );
  assert.match(stdout, /whole and unchanged: 2 entries/);
  const service = await createConnection(url);
  await assert.rejects(service.query('DELETE FROM holdfast_ledger_entry'), /command denied/);
  await service.end();
  await app.must('down');
});
