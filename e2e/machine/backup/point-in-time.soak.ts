/** Restores to random points after random kills, and finds exactly the acknowledged prefix. A naive archiver fails the same check. */
import assert from 'node:assert/strict';
import { readlinkSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runOperation, type Installation } from '@holdfast/backup';
import { BackupService } from '@holdfast/backup/testing';
import { machineInstallation } from '@holdfast/machine/daemons';
import { memberFolder } from '@holdfast/machine/drills';
import type { BackupServer } from '@holdfast/mariadb-ha/backup';
import { locate, scan } from '@holdfast/mariadb-ha/testing';
import { until } from '@holdfast/testing/command';
import { killNow, type AppFolder } from '@holdfast/machine/testing/app-folder';
import { membersOf, serverPids, untilRedundant, write } from '@holdfast/machine/testing/database-sql';
import { randomFrom } from '@holdfast/testing/random';
import { differences, NumberedWrites, type Point } from './numbered-writes.ts';
import { createShop, idsIn, json, must, start, untilBackup } from '@holdfast/backup/testing/shop';

const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const POINTS = Number(process.env['HOLDFAST_RESTORES'] ?? 20);
const DATABASES = ['topology: single', 'topology: replication', 'topology: galera, writers: all'];

const rowsOf = async (app: AppFolder, table?: string): Promise<Set<number>> =>
  new Set((await idsIn(app, table)).split(',').filter(Boolean).map(Number));
const dataOf = (app: AppFolder, id: string): string => join(memberFolder(app.state, id), 'data');

/** Returns the pids of the primary's agent and server, or of the others'. A server runs in its data directory. */
async function pidsOf(app: AppFolder, role: 'primary' | 'replica'): Promise<number[]> {
  const members = (await membersOf(app)).filter((member) => member.role === role);
  const serverOf = (id: string): number[] =>
    serverPids(app).filter((pid) => readlinkSync(`/proc/${pid}/cwd`) === dataOf(app, id));
  return members.flatMap(({ id }) => [app.pids()[id] ?? Number.NaN, ...serverOf(id)]);
}

function faultsOf(app: AppFolder, isSingle: boolean): Record<string, () => Promise<unknown> | void> {
  const archiver = (): void => killNow(app.pids()['backup'] ?? Number.NaN);
  const all = (): void => serverPids(app).forEach(killNow);
  const common = {
    'the archiver is killed': archiver,
    'every server is killed': all,
    'the archiver and every server are killed': (): void => {
      archiver();
      all();
    },
    'a base backup is taken': () => must(app, 'backup', 'now'),
  };
  if (isSingle) return common;
  return {
    ...common,
    'the primary is killed': async () => (await pidsOf(app, 'primary')).forEach(killNow),
    'the primary is switched': () => app.run(['database', 'switchover']),
    'the primary loses its disk': async () => {
      const { id = '' } = (await membersOf(app)).find(({ role }) => role === 'primary') ?? {};
      const data = dataOf(app, id);
      (await pidsOf(app, 'primary')).forEach(killNow);
      rmSync(data, { recursive: true, maxRetries: 5 });
    },
  };
}

for (const database of DATABASES)
  test(`${database}: ${POINTS} restores are exact after each kind of fault (seed ${SEED})`, async (t) => {
    const random = randomFrom(SEED);
    const isSingle = database.includes('single');
    await using app = await createShop({ database });
    await start(app);
    const from = Date.now();
    await using client = new NumberedWrites(app);
    const faults = Object.entries(faultsOf(app, isSingle)).toSorted(() => random.next() - 0.5);
    for (const [name, inject] of faults) {
      if (!isSingle) await untilRedundant(app);
      await untilBackup(app);
      await client.goOn(20 + 60 * random.next());
      t.diagnostic(name);
      await inject();
      await client.goOn();
    }
    await client[Symbol.asyncDispose]();
    if (!isSingle) await untilRedundant(app);
    await untilBackup(app);
    const live = await rowsOf(app);
    const end = Date.now();
    const acknowledged = client.writes.filter(({ gtid }) => gtid !== undefined);
    const { windows } = await json<{ windows: unknown[] }>(app, 'backup', 'list');
    assert.equal(windows.length, 1, JSON.stringify(windows));
    for (let count = 0; count < POINTS; count += 1) {
      const point: Point =
        count % 2 === 0
          ? { write: random.pick(acknowledged) }
          : { time: Math.round(from + random.next() * (end - from)) };
      const to = 'time' in point ? new Date(point.time).toISOString() : (point.write.gtid ?? '');
      await must(app, 'restore', '--to', to, '--table', 'orders', '--as', `at_${count}`);
      assert.deepEqual(differences(client.writes, live, point, await rowsOf(app, `at_${count}`)), [], to);
    }
    t.diagnostic(`${acknowledged.length} writes were acknowledged`);
  });

/** It archives whatever the primary's log file has, like a script that copies that file. */
function naive(server: BackupServer, data: string, onRead: (text: string) => void): BackupServer {
  const follow: BackupServer['follow'] = async (request) => {
    const result = await server.follow(request).catch(() => undefined);
    const { after } = request;
    const cursor = after && result?.kind !== 'broken' ? await locate(data, after) : undefined;
    const read = after && cursor && (await scan(data, after, cursor, { sequence: Infinity }));
    if (read === undefined) return result ?? { kind: 'not-primary' };
    for (const { content } of read.batches)
      onRead(Buffer.from(content as string, 'base64').toString('latin1'));
    return { kind: 'read', run: 'always the same', ...read };
  };
  return { ...server, follow };
}

test('a write that a failover discards is in the archive of a naive archiver, and not in the real one', async () => {
  await using app = await createShop({
    database: 'topology: replication, failoverTimeout: 60s',
  });
  await start(app);
  await untilRedundant(app);
  const { id = '' } = (await membersOf(app)).find(({ role }) => role === 'primary') ?? {};
  const settings = {
    app: 'shop',
    database: 'shop',
    to: join(app.path, 'naive'),
    keep: 1e9,
    schedule: '@yearly',
    encrypt: [],
  };
  using real = machineInstallation(app.state, settings, { PATH: process.env['PATH'] });
  const data = dataOf(app, id);
  const over = new AbortController();
  let seen = '';
  const servers = async (): Promise<BackupServer[]> =>
    (await real.servers())
      .filter((server) => server.id === id)
      .map((server) => naive(server, data, (text) => (seen += text)));
  const installation: Installation = {
    ...real,
    servers,
    withLocation: (open) => open(),
    socket: join(app.path, 'none'),
  };
  const service = new BackupService(installation, () => undefined);
  const running = service.run(over.signal);
  await using _ = {
    [Symbol.asyncDispose]: () => {
      over.abort();
      return running;
    },
  };
  await until(
    () => JSON.stringify(service.status()),
    () => service.status().state === 'ready',
  );

  await using client = new NumberedWrites(app);
  await client.goOn();
  const primary = await pidsOf(app, 'primary');
  const replica = await pidsOf(app, 'replica');
  for (const pid of replica) process.kill(pid, 'SIGSTOP');
  const isWaiting = (): boolean => {
    const { id: last, sentAt, gtid } = client.writes.at(-1) ?? assert.fail();
    return gtid === undefined && Date.now() - sentAt > 1_000 && seen.includes(`VALUES (${last}, '')`);
  };
  await until('a write waits for the frozen standby', isWaiting);
  const time = await service.flush();
  over.abort();
  await running;
  [...primary, ...replica].forEach(killNow);
  rmSync(data, { recursive: true, maxRetries: 5 });
  await client.goOn();
  await client[Symbol.asyncDispose]();
  await untilBackup(app);

  const live = await rowsOf(app);
  const work = {
    installation,
    progress: () => undefined,
    warn: () => undefined,
    signal: new AbortController().signal,
  };
  const plan = await runOperation('plan', { target: { kind: 'time', time } }, work);
  await runOperation('table', { plan, table: 'orders', as: 'naive' }, work);
  await must(app, 'restore', '--to', new Date(time).toISOString(), '--table', 'orders');
  const found = async (table: string): Promise<string[]> =>
    differences(client.writes, live, { time }, await rowsOf(app, table));
  assert.match((await found('naive')).join(), /^\d+ is restored, but the database has discarded it$/);
  assert.deepEqual(await found('orders_restored'), []);
  assert.notEqual(await write(app, 'SELECT COUNT(*) FROM orders_restored'), '0');
});
