/** The example with `writers: all`: a few members pay each other as fast as they can, and a migration is released meanwhile. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { test } from 'node:test';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { crew, membersSql, PASSWORD } from '../../kubernetes/support/members.ts';
import { query } from '../services/application-database.ts';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { program } from '@holdfast/testing/programs';
import { exampleApp } from './example-app.ts';
import { PaymentLoad } from './payment-load.ts';
import { logIn } from './session-load.ts';

const MEMBERS = 4;
const PAYMENTS = 300;
const CONFLICTS = `SELECT @@port AS port, SUM(VARIABLE_VALUE) AS conflicts FROM information_schema.GLOBAL_STATUS
  WHERE VARIABLE_NAME IN ('wsrep_local_cert_failures', 'wsrep_local_bf_aborts')`;
const WRONG_BALANCES = `SELECT email FROM members m WHERE email LIKE 'member-%' AND balance_cents <> 1000
  + (SELECT IFNULL(SUM(cents), 0) FROM transfers WHERE to_member = m.id)
  - (SELECT IFNULL(SUM(cents), 0) FROM transfers WHERE from_member = m.id)`;

/** Returns a URL of the migrator for each server, which bypasses the proxy. */
async function memberUrls(app: AppFolder): Promise<string[]> {
  const url = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();
  const { members = [] } = (await app.status()).database;
  return members.map(({ address }) => url.replace(/@[^/]*/, `@${address ?? ''}`));
}

async function conflictsAt(url: string): Promise<number> {
  const connection = await createConnection(connectionOptions(url));
  const [[row]] = await connection.query<RowDataPacket[]>(CONFLICTS).finally(() => connection.destroy());
  return Number(row?.['conflicts']);
}

test('payments that conflict are retried, and balances, ledger and migrations stay right', async (t) => {
  await using app = await exampleApp([['topology: single', 'topology: galera\n  writers: all']]);
  await app.write('migrations/V7__more.sql', membersSql(MEMBERS));
  await app.must('up', '--detach');
  await eventually('all servers are ready', async () =>
    ((await app.status()).database.members ?? []).every(({ state }) => state === 'ready'),
  );
  assert.match((await app.run(['database', 'status'])).stdout, /Every synced server accepts writes/);
  const url = (await app.status()).url ?? '';
  const payers = new PaymentLoad({ url, sessions: await logIn(url, crew(0, MEMBERS), PASSWORD), think: 0 });
  t.after(() => payers.end());
  await eventually('they pay', () => payers.paid.length >= PAYMENTS);

  // GET_LOCK cannot keep these apart, because each is connected to another server.
  const urls = await memberUrls(app);
  await app.write(
    'migrations/V8__once.sql',
    'CREATE TABLE once (id INT AUTO_INCREMENT PRIMARY KEY);\nINSERT INTO once VALUES ();\n',
  );
  await Promise.all(
    urls.map((one) =>
      promisify(execFile)(process.execPath, [program, 'migrate', 'run', 'migrations'], {
        cwd: app.path,
        env: { ...process.env, DATABASE_URL: one },
      }),
    ),
  );
  await app.must('up', '--detach');
  await payers.end();

  assert.deepEqual(payers.failed, []);
  assert.equal((await query(app, 'SELECT * FROM once')).length, 1);
  assert.deepEqual(await query(app, WRONG_BALANCES), []);
  assert.equal((await query(app, 'SELECT id FROM transfers')).length, payers.paid.length);
  const conflicts = (await Promise.all(urls.map(conflictsAt))).reduce((sum, count) => sum + count);
  assert.ok(conflicts > 0, 'without conflicts the test shows nothing');
  await eventually('the ledger has every payment', async () => {
    const [entries] = await query(
      app,
      'SELECT COUNT(*) AS count, MAX(seq) AS last FROM holdfast_ledger_entry',
    );
    return entries?.['count'] === payers.paid.length && entries['last'] === payers.paid.length;
  });
  await app.must('ledger', 'verify', 'transfers');
  t.diagnostic(`${payers.paid.length} payments, ${conflicts} conflicts`);
});
