/** `database.settings` on a single server. The tests with several servers are in settings.soak.ts. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { test } from 'node:test';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { readAll, serverPids, untilAll, write } from '@holdfast/machine/testing/database-sql';
import { givenSettingsFile } from '@holdfast/mariadb-ha/testing';
import { services } from '@holdfast/testing/services';

const file = (settings: string): string => `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
router: { port: 0 }
database: { topology: single, memory: 32Mi, settings: { ${settings} } }
`;

test('a single server follows its settings, and restarts only for one that needs it', async (t) => {
  await using app = await AppFolder.create(
    file("max_allowed_packet: 64M, max_connections: 99, sql_mode: 'ANSI'"),
  );
  const up = async (settings: string, ...flags: string[]): ReturnType<AppFolder['run']> => {
    await app.write('holdfast.yaml', file(settings));
    return app.run(['up', ...flags]);
  };
  await app.must('up', '--detach');
  const pids = serverPids(app);
  const web = app.pids()['web-1'];

  await t.test('a value of 20 MB can be stored', async () => {
    await write(app, 'CREATE TABLE "files" (id INT PRIMARY KEY, body LONGBLOB)');
    const insert = "INSERT INTO files VALUES (1, REPEAT('x', 20000000))";
    assert.equal(await write(app, insert, 'SELECT LENGTH(body) FROM files'), '20000000');
  });

  await t.test('wrong names and values are refused together, and change nothing', async () => {
    const { code, stderr } = await up(
      'max_conections: 5, innodb_flush_log_at_trx: 0, max_allowed_packet: 2G, userstat: maybe, back_log: 99999999, max_connections: 77',
    );
    assert.equal(code, 2);
    for (const line of [
      /max_conections: MariaDB [\d.]+ has no such variable; did you mean "max_connections"\?/,
      /innodb_flush_log_at_trx: MariaDB [\d.]+ has no such variable/,
      /max_allowed_packet: MariaDB would use 1073741824 instead of 2G; it takes 1024 to/,
      /userstat: .*'maybe'/,
      /back_log: MariaDB would use 65535/,
    ])
      assert.match(stderr, line);
    assert.equal(await write(app, 'SELECT @@max_connections'), '99');
  });

  await t.test('dynamic settings change and return to their defaults, but not in a dry run', async () => {
    assert.match((await up('long_query_time: 0.5', '--dry-run')).stdout, /apply the database's settings/);
    const values =
      'SELECT @@max_connections, @@max_allowed_packet, @@long_query_time, @@GLOBAL.sql_mode LIKE "STRICT%"';
    assert.equal(await write(app, 'SELECT @@max_connections'), '99');
    assert.equal((await up('long_query_time: 0.5')).code, 0);
    assert.equal(await write(app, values), '550 16777216 0.5 1');
  });

  await t.test('events run, also on a server that an earlier release started', async () => {
    assert.deepEqual(await readAll(app, 'SELECT @@event_scheduler'), ['ON']);
    await readAll(app, 'SET GLOBAL event_scheduler = OFF');
    await app.killController();
    await rm(givenSettingsFile({ folder: app.state.database }));
    await app.must('up', '--detach');
    await write(app, 'CREATE EVENT tidy ON SCHEDULE AT NOW() DO DELETE FROM files');
    await untilAll(app, 'SELECT COUNT(*) FROM files', '0');
    assert.deepEqual(serverPids(app), pids);
  });

  await t.test('a read-only variable restarts the server, which keeps the other settings', async () => {
    assert.equal((await up('long_query_time: 0.5, innodb_ft_min_token_size: 2')).code, 0);
    const values = 'SELECT @@innodb_ft_min_token_size, @@long_query_time, @@event_scheduler';
    assert.equal(await write(app, values), '2 0.5 ON');
    assert.notDeepEqual(serverPids(app), pids);
    assert.equal(app.pids()['web-1'], web);
  });

  await t.test('it gets the memory that its file sets', async () => {
    await app.edit('32Mi', '64Mi');
    await app.must('up');
    assert.equal(await write(app, 'SELECT @@innodb_buffer_pool_size'), String(64 * 2 ** 20));
  });
});
