/** Rotates the database's passwords and certificate while requests keep logging in to it. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile, readdir, readlink, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { AppFolder, killNow } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { inSoak } from '@holdfast/testing/soak';
import { think } from '@holdfast/testing/think';
import { askAs } from '@holdfast/router/testing/load';
import { isSafe, query, urlOf } from './database.ts';

const file = (database: string): string => `name: shop
services:
  visitors: { run: ${JSON.stringify(services.visitors)}, instances: { min: 2 } }
  in-place: { run: sleep 3600, port: none, strategy: recreate, instances: { min: 1 } }
routes: { /: visitors }
database: { ${database} }
`;

/** One request after the other. @returns how many there were, and the answers that were no success */
async function visit(port: number, signal: AbortSignal): Promise<{ count: number; failed: string[] }> {
  const failed: string[] = [];
  let count = 0;
  for (; !signal.aborted; count += 1) {
    const { status, body } = await askAs(port, 'ann');
    if (status !== 200) failed.push(`${status} ${body}`);
    await think(2);
  }
  return { count, failed };
}

async function secretsOf(app: AppFolder): Promise<Map<string, string>> {
  const folder = join(app.state.generated, 'database');
  const names = await readdir(folder);
  return new Map(
    await Promise.all(
      names.map(async (name): Promise<[string, string]> => [
        name,
        await readFile(join(folder, name), 'utf8'),
      ]),
    ),
  );
}

/** Kills the server of another replica than `spared`, but not its agent, and returns its removed data directory. */
async function loseData(app: AppFolder, spared: string): Promise<string> {
  const { members = [] } = (await app.status()).database;
  const id = members.find((member) => member.role === 'replica' && member.id !== spared)?.id ?? '';
  const server = app
    .processes()
    .find(({ command }) => command[0]?.endsWith('mariadbd') && command.join().includes(`/${id}/`));
  assert.ok(server, `${id} has no server`);
  const data = await readlink(`/proc/${server.pid}/cwd`);
  process.kill(server.pid, 'SIGSTOP');
  await rm(data, { recursive: true });
  killNow(server.pid);
  return data;
}

const SEVERAL = [
  ['several servers, with their certificate,', 'topology: replication, memory: 32Mi'],
  ['a Galera cluster', 'topology: galera, memory: 32Mi'],
] as const;

for (const [what, database] of [
  ['one server', 'topology: single, memory: 16Mi'],
  ...inSoak<readonly (typeof SEVERAL)[number][]>(SEVERAL, []),
] as const)
  test(`passwords of ${what} rotate under load, no request fails, and the old ones stop working`, async () => {
    await using app = await AppFolder.create(file(database));
    await app.must('up', '--detach');
    const areSeveral = !database.includes('single');
    const areWell = async (): Promise<boolean> => {
      const { members = [] } = (await app.status()).database;
      return members.every(({ state }) => state === 'ready') && (!areSeveral || (await isSafe(app)));
    };
    await eventually('all servers are there', areWell);
    const url = await urlOf(app);
    const before = await secretsOf(app);
    await query(url, 'CREATE TABLE visit (id INT AUTO_INCREMENT PRIMARY KEY)');

    const over = new AbortController();
    const port = await app.routerPort();
    const visits = Promise.all([visit(port, over.signal), visit(port, over.signal)]);
    await app.must('database', 'rotate');
    over.abort();
    for (const { count, failed } of await visits) {
      assert.deepEqual(failed, []);
      assert.ok(count > 0);
    }

    const after = await secretsOf(app);
    assert.deepEqual([...after.keys()].toSorted(), [...before.keys()].toSorted());
    const stays = database.includes('galera') ? ['group.pem'] : [];
    for (const [name, value] of after) assert.equal(value === before.get(name), stays.includes(name), name);
    await assert.rejects(query(url, 'SELECT 1'), { code: 'ER_ACCESS_DENIED_ERROR' });
    await query(await urlOf(app), 'INSERT INTO visit () VALUES ()');
    const server = areSeveral ? 'database-2' : 'database';
    const killed = app.pids()[server];
    killNow(killed ?? 0);
    await eventually(
      'one that was killed is let in again',
      async () => ![undefined, killed].includes(app.pids()[server]) && (await areWell()),
    );
    await query(await urlOf(app), 'INSERT INTO visit () VALUES ()');
    if (!areSeveral) return;
    // This agent was started before the rotation, and needs the new password for a clone while it has no server.
    const data = await loseData(app, server);
    await eventually('it is cloned', async () => existsSync(join(data, 'shop')) && (await areWell()));
  });
