/** An application whose login server has a database of its own: isolation, migrations, restores, and its removal. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { assertRefused, mark, must, start } from '@holdfast/backup/testing/shop';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { until } from '@holdfast/testing/command';
import { services } from '@holdfast/testing/services';

const ACCOUNTS = 'accounts: { migrations: { path: ./login }, initialData: [./init.sql] }';
const DENIED = /denied/i;

function fileWith(topology: string, { additional = ACCOUNTS, login = '[accounts]' } = {}): string {
  const run = `run: ${JSON.stringify(services.counter)}, instances: { min: 1 }`;
  return `name: shop
services:
  web: { ${run} }
  login: { ${run}, databases: ${login} }
routes: { /: web, /login: login }
router: { port: 0 }
database:
  topology: ${topology}
  memory: 32Mi
  initialData: [./init.sql]
  accounts: { analyst: { access: read, databases: ${login} } }
  additional: { ${additional} }
migrations: {}
backup: { to: ../backups }
`;
}

const FILES = {
  'init.sql': `CREATE TABLE product (id INT PRIMARY KEY);
CREATE DATABASE accounts;
USE accounts;
CREATE TABLE realm (id INT PRIMARY KEY);
INSERT INTO realm VALUES (7);
`,
  'migrations/V1__orders.sql': 'CREATE TABLE orders (id INT PRIMARY KEY);\n',
  'login/V1__users.sql': `CREATE TABLE users (id INT PRIMARY KEY);
CREATE VIEW everybody AS SELECT id FROM users;
CREATE EVENT sweep ON SCHEDULE EVERY 1 DAY DO DELETE FROM users WHERE id < 0;
`,
};

export function severalDatabases(topology: 'single' | 'replication' | 'galera'): void {
  describe(`two databases with topology ${topology}`, () => {
    let app: AppFolder;
    const urlOf = async (service: string, variable = 'DATABASE_URL'): Promise<string> =>
      (await must(app, 'run', service, '--', 'printenv', variable)).trim();
    const query = async (url: string, sql: string): Promise<string> => {
      const connection = await createConnection(url);
      try {
        const [rows] = await connection.query<RowDataPacket[]>(sql);
        return Array.isArray(rows) ? rows.flatMap((row) => Object.values(row)).join() : '';
      } finally {
        await connection.end();
      }
    };
    const as = async (service: string, sql: string): Promise<string> => query(await urlOf(service), sql);
    const contents = async (): Promise<string[]> => [
      await as('web', 'SELECT id FROM orders'),
      await as('login', 'SELECT id FROM everybody'),
    ];
    const pids = async (): Promise<Record<string, unknown>> => {
      const { services: all, database } = await app.status();
      const processes = [...all.flatMap(({ instances }) => instances), ...(database.members ?? [])];
      return Object.fromEntries(processes.map(({ id, pid }) => [id, pid]));
    };

    before(async () => {
      app = await AppFolder.create(fileWith(topology), { files: FILES });
      await start(app);
    });
    after(() => app?.dispose());

    it('gives each database its own part of the initial data, and its own migrations', async () => {
      const own = "SHOW TABLES WHERE Tables_in_%s NOT LIKE 'holdfast%'";
      assert.equal(await as('web', own.replace('%s', 'shop')), 'orders,product');
      assert.equal(await as('login', own.replace('%s', 'accounts')), 'everybody,realm,users');
      assert.match(await must(app, 'migrate', 'status'), /2 applied, 0 pending/);
      assert.match(await must(app, 'migrate', 'status', '--database', 'accounts'), /V1__users.sql: applied/);
      await must(app, 'migrate', 'verify', '--database', 'accounts');
    });

    it('lets no account reach a database that it does not name', async () => {
      await as('web', 'INSERT INTO orders VALUES (1)');
      await as('login', 'INSERT INTO users VALUES (1)');
      await assert.rejects(as('web', 'SELECT * FROM accounts.users'), DENIED);
      await assert.rejects(as('web', 'INSERT INTO accounts.users VALUES (9)'), DENIED);
      await assert.rejects(as('login', 'SELECT * FROM shop.orders'), DENIED);
      await assert.rejects(as('login', 'DELETE FROM holdfast_migration'), DENIED);
      assertRefused(await app.run(['database', 'shell', '-e', 'SELECT * FROM accounts.users']), 1, DENIED);
      const analyst = (await must(app, 'database', 'url', '--login', 'analyst')).trim();
      assert.equal(await query(analyst, 'SELECT id FROM users'), '1');
      await assert.rejects(query(analyst, 'SELECT * FROM shop.orders'), DENIED);
    });

    it('keeps the previous release serving when the migration of one database fails', async () => {
      const running = await pids();
      await app.write('login/V2__names.sql', 'ALTER TABLE nobody ADD name TEXT;\n');
      assertRefused(await app.run(['up', '--detach'], 300_000), 1, /in accounts, V2__names.sql/);
      assert.deepEqual(await pids(), running);
      await app.write('login/V2__names.sql', 'ALTER TABLE users ADD name TEXT;\n');
      await must(app, 'up', '--detach');
      assert.equal(await as('login', 'SELECT COUNT(name) FROM users'), '0');
    });

    it('takes one database back while the other goes on, and can then restore any later moment of both', async () => {
      const first = await mark(app);
      await as('web', 'INSERT INTO orders VALUES (2)');
      await as('login', 'INSERT INTO users (id) VALUES (2)');
      const second = await mark(app);
      const said = await must(app, 'restore', '--database', 'accounts', '--to', first, '--yes');
      assert.match(said, /Restarted login\./);
      assert.deepEqual(await contents(), ['1,2', '1']);
      await as('login', 'INSERT INTO users (id) VALUES (3)');
      await as('web', 'INSERT INTO orders VALUES (3)');
      const third = await mark(app);
      assert.match(await must(app, 'backup', 'verify'), /tables/);
      await must(app, 'restore', '--to', second, '--yes', '--no-restart');
      assert.deepEqual(await contents(), ['1,2', '1,2']);
      await must(app, 'restore', '--to', third, '--yes', '--no-restart');
      assert.deepEqual(await contents(), ['1,2,3', '1,3']);
      const status = ['database', 'shell', '--database', 'accounts', '-e', 'SHOW EVENTS'];
      assert.match(await must(app, ...status), /sweep.*\tENABLED/);
    });

    it('holds the migration that a restore has undone, until the user resumes it', async () => {
      const said = await must(app, 'restore', '--database', 'accounts', '--before', 'V2', '--yes');
      assert.match(said, /pending migrations are held/);
      await until('the hold is reported', async () => (await app.status()).migrations.state === 'held');
      await assert.rejects(as('login', 'SELECT name FROM users'), /Unknown column/);
      await must(app, 'migrate', 'resume');
      assert.equal(await as('login', 'SELECT id, name FROM users'), '1,');
    });

    it('dumps one database, and imports the dump into the same one', async () => {
      await must(app, 'database', 'dump', '../accounts.sql', '--database', 'accounts');
      assert.doesNotMatch(readFileSync(join(app.path, '../accounts.sql'), 'utf8'), /orders/);
      await as('login', 'INSERT INTO users (id) VALUES (4)');
      await must(app, 'database', 'import', '../accounts.sql', '--database', 'accounts', '--replace');
      assert.deepEqual(await contents(), ['1,2,3', '1']);
    });

    it('adds a database with its initial data, and restarts nothing', async () => {
      const running = await pids();
      await app.write(
        'audit.sql',
        'CREATE TABLE entry (id INT PRIMARY KEY); INSERT INTO entry VALUES (5);\n',
      );
      const additional = `${ACCOUNTS}, audit_log: { initialData: [./audit.sql] }`;
      await app.write('holdfast.yaml', fileWith(topology, { additional }));
      await must(app, 'up', '--detach');
      assert.deepEqual(await pids(), running);
      await app.write('holdfast.yaml', fileWith(topology, { additional, login: '[accounts, audit_log]' }));
      await must(app, 'up', '--detach');
      const url = await urlOf('login', 'AUDIT_LOG_DATABASE_URL');
      await query(url, 'INSERT INTO entry VALUES (6)');
      assert.equal(await query(url, 'SELECT id FROM entry'), '5,6');
      if (topology === 'single') return;
      await must(app, 'database', 'switchover');
      assert.equal(await query(url, 'SELECT id FROM entry'), '5,6');
      await must(app, 'database', 'verify');
    });

    it('keeps the data of a database that leaves the file, until it is dropped', async () => {
      assertRefused(
        await app.run(['database', 'drop', 'audit_log', '--yes']),
        2,
        /still in database.additional/,
      );
      await app.write('holdfast.yaml', fileWith(topology));
      await must(app, 'up', '--detach');
      const isNamed = async (): Promise<boolean> =>
        (await app.run(['status'])).stdout.includes('holdfast database drop audit_log');
      await until('status names it', isNamed);
      await assert.rejects(as('login', 'SELECT id FROM audit_log.entry'), DENIED);
      await assert.rejects(as('login', 'INSERT INTO audit_log.entry VALUES (8)'), DENIED);
      assertRefused(await app.run(['database', 'drop', 'audit_log']), 2, /nothing was deleted/);
      await must(app, 'database', 'drop', 'audit_log', '--yes');
      await until('status no longer names it', async () => !(await isNamed()));
      await must(app, 'backup', 'verify');
    });
  });
}
