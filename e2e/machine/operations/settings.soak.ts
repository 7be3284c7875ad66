/** `database.settings` on several servers of a machine. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { memberFolder } from '@holdfast/machine/drills';
import { until } from '@holdfast/testing/command';
import { AppFolder, killNow } from '@holdfast/machine/testing/app-folder';
import {
  membersOf,
  readAll,
  serverPids,
  untilAll,
  untilRedundant,
  write,
} from '@holdfast/machine/testing/database-sql';
import { services } from '@holdfast/testing/services';

/** Holdfast's own statements, the migrations and the ledger must work with these too. */
const DEMANDING =
  "max_allowed_packet: 64M, sql_mode: 'ANSI,TRADITIONAL,ONLY_FULL_GROUP_BY', time_zone: Asia/Tokyo";
/** The shadow server rejects the quotes unless it has the same `sql_mode`. */
const files = { 'migrations/V1__files.sql': 'CREATE TABLE "files" (id INT PRIMARY KEY, body LONGBLOB);\n' };

test('members follow their settings, and restart one at a time only when they must', async () => {
  const file = (settings: string): string => `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
router: { port: 0 }
database: { topology: replication, memory: 32Mi, settings: { ${settings} } }
migrations: { path: ./migrations }
ledger: { store: database }
`;
  await using app = await AppFolder.create(file(DEMANDING), { files });
  const up = async (settings: string): Promise<string> => {
    await app.write('holdfast.yaml', file(settings));
    return (await app.must('up', '--detach', '--app', 'holdfast.yaml')).stderr;
  };
  await up(DEMANDING);
  await untilRedundant(app);
  await write(app, "INSERT INTO files VALUES (1, REPEAT('x', 20000000))");
  await untilAll(app, 'SELECT LENGTH(body), @@time_zone FROM files', '20000000 Asia/Tokyo');

  const servers = serverPids(app);
  const processes = app.pids();
  assert.doesNotMatch(await up(`${DEMANDING}, max_connections: 99`), /yet to restart/);
  assert.deepEqual(await readAll(app, 'SELECT @@max_connections'), ['99', '99', '99']);
  await up(DEMANDING);
  assert.deepEqual(await readAll(app, 'SELECT @@max_connections'), ['556', '556', '556']);
  assert.deepEqual([serverPids(app), app.pids()], [servers, processes]);

  const primary = (await membersOf(app)).find(({ role }) => role === 'primary')?.id ?? '';
  const said = await up(`${DEMANDING}, innodb_ft_min_token_size: 2, innodb_log_file_size: 128M`);
  if (serverPids(app).some((pid) => servers.includes(pid)))
    assert.match(said, /yet to restart.*: holdfast status --app holdfast\.yaml\n/);
  const values =
    'SELECT @@innodb_ft_min_token_size, @@innodb_log_file_size, @@time_zone, LENGTH(body) FROM files';
  await until(
    'the status shows no more restarts',
    async () => !(await app.run(['status'])).stdout.includes('waiting for its turn to restart'),
  );
  assert.deepEqual(
    serverPids(app).filter((pid) => servers.includes(pid)),
    [],
  );
  await untilAll(app, values, '2 134217728 Asia/Tokyo 20000000');
  await untilRedundant(app);
  const members = await membersOf(app);
  const uptimes = await readAll(
    app,
    "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'UPTIME'",
  );
  assert.equal(
    Number(uptimes[members.findIndex(({ id }) => id === primary)]),
    Math.min(...uptimes.map(Number)),
  );
  for (const id of ['database-proxy', 'web-1']) assert.equal(app.pids()[id] ?? 'gone', processes[id]);

  const { id = '', pid = 0 } = members.find(({ role }) => role === 'replica') ?? {};
  await app.killController();
  killNow(pid);
  await until(`${id} has stopped`, () => serverPids(app).length === 2);
  await rm(join(memberFolder(app.state, id), 'data'), { recursive: true });
  await app.must('up', '--detach');
  await untilAll(app, values, '2 134217728 Asia/Tokyo 20000000');
});
