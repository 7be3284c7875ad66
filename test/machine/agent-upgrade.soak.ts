/** Agents that authenticate each other replace those of earlier releases one by one, while clients write. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { MEMBER_HEADER } from '../../src/database/agent/member-client.ts';
import { connectionOptions } from '../../src/database/connection-url.ts';
import { until } from '../database/command.ts';
import { AppFolder, killNow, VERB_TIMEOUT_MS } from '../support/app-folder.ts';
import { checkOut, UNSTAMPED } from '../support/released.ts';
import { services } from '../support/services.ts';

/** The last release whose agents trust plain HTTP. */
const UNAUTHENTICATED = '54b671c';
const MEMBERS = ['database', 'database-2', 'database-3'];

for (const [commit, topology] of [
  [UNSTAMPED, 'replication'],
  [UNAUTHENTICATED, 'replication'],
  [UNAUTHENTICATED, 'galera'],
] as const)
  test(`${topology} members of ${commit} are replaced without losing a write, and then refuse plain requests`, async (t) => {
    await using released = await checkOut(commit);
    if (released === undefined) return t.skip(`this clone lacks the commit ${commit}: git fetch --unshallow`);
    await using app = await AppFolder.create(
      `name: app\nservices: { counter: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 } } }\n` +
        `database: { topology: ${topology}, memory: 32Mi }\n`,
    );
    execFileSync(process.execPath, [released.program, 'up', '--detach'], {
      cwd: app.path,
      timeout: VERB_TIMEOUT_MS,
      stdio: 'pipe',
    });
    const isWell = async (): Promise<boolean> =>
      (await app.status()).database.members?.every(({ state }) => state === 'ready') === true &&
      (await app.run(['database', 'status'])).code === 0;
    await until(() => 'all servers have started', isWell);
    const agents = MEMBERS.map((id) => {
      const environment = readFileSync(`/proc/${app.pids()[id] ?? 0}/environ`, 'utf8');
      return `http://127.0.0.1:${/HOLDFAST_PROBE_PORT=(\d+)/.exec(environment)?.[1] ?? ''}`;
    });
    const url = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();
    await query(url, 'CREATE TABLE entry (n INT PRIMARY KEY)');
    for (const { pid, id, command } of app.processes())
      if (id === undefined && command.includes(released.program)) killNow(pid);

    const over = new AbortController();
    const written = keepWriting(url, AbortSignal.any([over.signal, t.signal]));
    await app.must('up', '--detach');
    const names = (): Promise<unknown[]> =>
      Promise.all(
        agents.map(async (agent) =>
          (await fetch(`${agent}/live`).catch(() => undefined))?.headers.get(MEMBER_HEADER),
        ),
      );
    await until(
      () => 'all agents are new',
      async () => (await names()).join() === MEMBERS.join() && (await isWell()),
    );
    over.abort();
    const acknowledged = await written;
    assert.ok(acknowledged.length > 0);
    const kept = new Set((await query(url, 'SELECT n FROM entry')).map((row) => Number(row['n'])));
    assert.deepEqual(
      acknowledged.filter((n) => !kept.has(n)),
      [],
    );
    for (const agent of agents) assert.equal((await fetch(`${agent}/logged`)).status, 403);
    await app.must('down');
    await app.requireEnded();
  });

/** @returns the entries that were acknowledged */
async function keepWriting(url: string, signal: AbortSignal): Promise<number[]> {
  const acknowledged: number[] = [];
  for (let n = 1; !signal.aborted; n += 1) {
    await query(url, `INSERT INTO entry VALUES (${n})`).then(
      () => acknowledged.push(n),
      () => undefined,
    );
    await delay(50);
  }
  return acknowledged;
}

async function query(url: string, sql: string): Promise<RowDataPacket[]> {
  const connection = await createConnection(connectionOptions(url));
  connection.on('error', () => undefined);
  try {
    return (await connection.query<RowDataPacket[]>(sql))[0];
  } finally {
    connection.destroy();
  }
}
