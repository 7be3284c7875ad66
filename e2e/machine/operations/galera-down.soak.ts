/** `down` stops a Galera cluster while clients and a scheduled event write to it. */
import assert from 'node:assert/strict';
import { cp, mkdtempDisposable, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { memberFolder } from '@holdfast/machine/drills';
import { withTemporaryServer } from '@holdfast/mariadb-ha/server';
import { until } from '@holdfast/testing/command';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { membersOf, untilRedundant, write } from '@holdfast/machine/testing/database-sql';
import { services } from '@holdfast/testing/services';
import { urlOf } from './database.ts';

/** Reads a copy, so that the next start finds the data as `down` has left it. */
async function rowsIn(data: string): Promise<number> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-copy-'));
  const copy = { data: join(folder.path, 'data'), options: '', isDisposable: true };
  await cp(data, copy.data, { recursive: true, filter: (path) => !path.endsWith('galera.cache') });
  const tools = { searchPath: process.env['PATH'] ?? '', scratch: folder.path };
  return await withTemporaryServer(copy, tools, new AbortController().signal, async ({ session }) =>
    Number(await session.text('(SELECT COUNT(*) FROM shop.written)')),
  );
}

for (const writers of ['one', 'all'])
  test(`with writers: ${writers}, every server has every transaction after down, and the primary's disk may be lost`, async () => {
    await using app = await AppFolder.create(`name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { topology: galera, writers: ${writers}, memory: 32Mi }
`);
    await app.must('up', '--detach');
    await untilRedundant(app);
    await write(
      app,
      'CREATE TABLE written (id SERIAL PRIMARY KEY)',
      'CREATE EVENT tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO written VALUES ()',
    );
    const members = await membersOf(app);
    const url = new URL(await urlOf(app, 'web'));
    let acknowledged = 0;
    // These clients bypass the proxies, which `down` stops first.
    const writing = members
      .filter(({ role }) => writers === 'all' || role === 'primary')
      .map(async ({ address = '' }) => {
        const client = await createConnection(url.href.replace(url.host, address));
        client.on('error', () => undefined);
        while (await client.query('INSERT INTO written VALUES ()').catch(() => false)) acknowledged += 1;
        client.destroy();
      });
    await until('they write', () => acknowledged > 100);
    await app.must('down');
    await Promise.all(writing);

    const dataOf = (id: string): string => join(memberFolder(app.state, id), 'data');
    const counts = await Promise.all(members.map(({ id }) => rowsIn(dataOf(id))));
    const most = Math.max(acknowledged, ...counts);
    assert.deepEqual(counts, [most, most, most]);

    await rm(dataOf(members.find(({ role }) => role === 'primary')?.id ?? ''), { recursive: true });
    await app.must('up', '--detach');
    assert.ok(Number(await write(app, 'SELECT COUNT(*) FROM written')) >= most);
  });
