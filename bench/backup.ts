/** Compares base backups, restores and replays with MariaDB's own tools, in alternating turns. */
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { BUCKET, S3Server } from '@holdfast/backup/testing/s3-server';
import { ageKey, createShop, inBucket, json, loseMachine, must, start } from '@holdfast/backup/testing/shop';
import { sequenceOf, SEQUENCES_PER_RESTORE } from '@holdfast/mariadb-ha/backup';
import { adminUser } from '@holdfast/mariadb/accounts';
import { until } from '@holdfast/testing/command';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { write } from '@holdfast/machine/testing/database-sql';
import { archivingCosts, insertRows } from './backup-writes.ts';
import type { Bench } from './bench.ts';
import { median, spread, type Measurement } from './measurement.ts';

const MEGABYTES = Number(process.env['BACKUP_MEGABYTES'] ?? 1_000);
const TURNS = Number(process.env['BACKUP_TURNS'] ?? 3);
/** The size of one row on disk, in bytes. */
const ROW_BYTES = 450;
const TRANSACTIONS = 100_000;
const BLOBS = { count: 20, bytes: 100e6 };
const GOALS = { ratio: 1.5, memory: 150, replay: 1 / 5 };
const COMMAND_TIMEOUT = 1_800_000;

const UNPACK = `rm -rf peer; mkdir peer; zstd -dc peer.zst | mbstream -x -C peer
  mariadb-backup --no-defaults --prepare --target-dir=peer; sync -f peer`;
/** It has the settings of Holdfast's scratch server. */
const SERVE = `mariadbd --no-defaults --datadir=$PWD/peer --socket=$PWD/peer.sock --user=$(whoami) --skip-networking \\
    --skip-grant-tables --innodb-buffer-pool-size=256M --innodb-flush-log-at-trx-commit=0 --innodb-doublewrite=OFF &
  trap 'kill -9 $!' EXIT
  until mariadb --no-defaults --socket=peer.sock -e 'DO 1'; do sleep 0.02; done`;
const BACK_UP = `mariadb-backup --defaults-file=admin.cnf --backup --stream=mbstream --target-dir=. | zstd -1 > peer.zst; sync peer.zst`;

type Progress = (text: string) => void;

export const backup: Bench = {
  title: 'backups and restores, against mariadb-backup and mariadb-binlog',
  async run(progress) {
    const figures = { writes: archivingCosts, replay, base: baseAndRestore, blobs };
    const found: Measurement[] = [];
    for (const [name, measure] of Object.entries(figures))
      if ((process.env['BACKUP_FIGURES'] ?? name).includes(name)) found.push(...(await measure(progress)));
    return found;
  },
};

async function startShop(): Promise<AppFolder> {
  const app = await createShop();
  await app.edit('32Mi', '256Mi');
  await start(app);
  const password = await readFile(join(app.state.generated, 'database', adminUser), 'utf8');
  const login = `user=${adminUser}\npassword=${password}\nsocket=${join(app.state.sockets, 'database.sock')}`;
  await writeFile(join(app.path, 'admin.cnf'), `[client]\n${login}\n`, { mode: 0o600 });
  return app;
}

function shell(app: AppFolder, commands: string): Promise<unknown> {
  const script = `exec 2> peer.log; set -eo pipefail; ${commands}`;
  return promisify(execFile)('bash', ['-c', script], { cwd: app.path });
}

/** Returns the median time of each way, in seconds. `settle` is not timed. */
async function compare(
  name: string,
  ways: Record<'holdfast' | 'peer', () => Promise<unknown>> & { settle?: () => Promise<unknown> },
  progress: Progress,
): Promise<Required<Omit<Measurement, 'goal'>>> {
  const times = { holdfast: [] as number[], peer: [] as number[] };
  for (let turn = 0; turn < 2 * TURNS; turn += 1) {
    const who = [0, 3].includes(turn % 4) ? 'peer' : 'holdfast';
    const began = performance.now();
    await ways[who]();
    times[who].push((performance.now() - began) / 1000);
    progress(`${name}, ${who}: ${times[who].at(-1)?.toFixed(1)} s`);
    await ways.settle?.();
  }
  const about = `${spread(times.holdfast)}, against ${spread(times.peer)}`;
  return { name, value: median(times.holdfast), unit: 's', peer: median(times.peer), about };
}

/** Both sides also unpack a small base backup and start a server. */
async function replay(progress: Progress): Promise<Measurement[]> {
  await using app = await startShop();
  await shell(app, BACK_UP);
  const gtid = await write(app, 'SELECT @@gtid_binlog_pos');
  await insertRows(app, { isDone: (count) => count >= TRANSACTIONS });
  const logs = `${app.state.database}/data/binlog.0*`;
  const byHand = `mariadb-binlog --no-defaults --start-position=${gtid} ${logs} | mariadb --no-defaults --socket=peer.sock`;
  const ways = {
    holdfast: () => must(app, 'backup', 'verify'),
    peer: () => shell(app, `${UNPACK}\n${SERVE}\n${byHand}`),
  };
  const found = await compare('backup.replay', ways, progress);
  const about = `${TRANSACTIONS} transactions of one row; the peer is mariadb-binlog | mariadb; ${found.about}`;
  return [{ ...found, goal: found.peer * GOALS.replay, about }];
}

async function baseAndRestore(progress: Progress): Promise<Measurement[]> {
  await using app = await startShop();
  await write(
    app,
    'CREATE TABLE post (id INT PRIMARY KEY, author INT, title VARCHAR(64), body TEXT, KEY (author))',
    `INSERT INTO post SELECT seq, CRC32(seq) % 10000, MD5(seq), REPEAT(CONCAT(SHA1(seq), ' was said in Köln. '), 5)
     FROM seq_1_to_${Math.round((MEGABYTES * 1e6) / ROW_BYTES)}`,
  );
  await must(app, 'backup', 'now');
  const base = await compare(
    'backup.base',
    { holdfast: () => must(app, 'backup', 'now'), peer: () => shell(app, BACK_UP) },
    progress,
  );
  const peaks = [await peakOf(app.pids()['backup'])];
  const restore = async (): Promise<number> => peaks.push(await restorePeak(app, '--to', 'latest'));
  // A restore is followed by a base backup.
  const isIdle = async (): Promise<boolean> => {
    const { bases } = await json<{ bases: { gtid: string }[] }>(app, 'backup', 'list');
    const restoreOf = (gtid?: string): number => Math.floor(sequenceOf(gtid) / SEQUENCES_PER_RESTORE);
    return restoreOf(bases.at(-1)?.gtid) === restoreOf(await write(app, 'SELECT @@gtid_binlog_pos'));
  };
  const settle = (): Promise<void> => until(() => 'the next base backup is stored', isIdle);
  const restored = await compare(
    'backup.restore',
    { holdfast: restore, peer: () => shell(app, `${UNPACK}\n${SERVE}`), settle },
    progress,
  );
  const memory = { unit: 'MB', goal: GOALS.memory };
  return [
    {
      ...base,
      goal: base.peer * GOALS.ratio,
      about: `${MEGABYTES} MB to a folder; the peer is mariadb-backup | zstd -1; ${base.about}`,
    },
    {
      ...restored,
      goal: restored.peer * GOALS.ratio,
      about: `in place; the peer unpacks, prepares and starts a server; ${restored.about}`,
    },
    {
      name: 'backup.memory',
      value: peaks[0] ?? 0,
      ...memory,
      about: "the backup process's peak resident memory",
    },
    {
      name: 'restore.memory',
      value: Math.max(...peaks.slice(1)),
      ...memory,
      about: "the command's peak resident memory, without MariaDB's programs",
    },
  ];
}

/** Half of the blobs are in the base backup, and half in the binary log. Encryption and S3 add their buffers. */
async function blobs(progress: Progress): Promise<Measurement[]> {
  await using s3 = await S3Server.start();
  const { identity, recipient } = ageKey();
  await using app = await createShop({
    database: 'topology: single, settings: { max_allowed_packet: 256M }',
    backup: `${inBucket(s3)}, encrypt: [${recipient}]`,
    env: s3.env,
    files: { 'key.txt': identity },
  });
  await app.edit('32Mi', '256Mi');
  await start(app);
  await write(app, 'CREATE TABLE scan (id INT PRIMARY KEY, content LONGBLOB)');
  for (let id = 1; id <= BLOBS.count; id += 1) {
    progress(`storing blob ${id} of ${BLOBS.count}`);
    // ENCODE makes the content incompressible.
    await write(app, `INSERT INTO scan VALUES (${id}, ENCODE(REPEAT('x', ${BLOBS.bytes}), '${id}'))`);
    if (id === BLOBS.count / 2) await must(app, 'backup', 'now');
  }
  while ((await app.run(['backup', 'list'])).stderr !== '') progress('waiting for the archive');
  const checksum = (): Promise<string> => write(app, 'SELECT COUNT(*), SUM(CRC32(content)) FROM scan');
  const expected = await checksum();
  const archiver = await peakOf(app.pids()['backup']);
  await loseMachine(app);
  progress('restoring the blobs');
  const restore = await restorePeak(app, '--from', `s3://${BUCKET}/shop`, '--key', 'key.txt');
  if ((await checksum()) !== expected) throw new Error('the restored blobs differ');
  const memory = {
    unit: 'MB',
    goal: GOALS.memory,
    about: `${BLOBS.count} blobs of ${BLOBS.bytes / 1e6} MB, encrypted in S3`,
  };
  return [
    { name: 'backup.memory.blobs', value: archiver, ...memory },
    { name: 'restore.memory.blobs', value: restore, ...memory },
  ];
}

/** Returns the command's peak memory, in MB. */
async function restorePeak(app: AppFolder, ...args: string[]): Promise<number> {
  const running = app.start(['restore', ...args, '--yes'], COMMAND_TIMEOUT);
  const peaks: number[] = [];
  const timer = setInterval(() => void peakOf(running.pid).then((peak) => peaks.push(peak)), 200);
  const { code, stderr } = await running.result.finally(() => clearInterval(timer));
  if (code !== 0) throw new Error(stderr);
  return Math.max(...peaks);
}

/** In MB. */
async function peakOf(pid: number | undefined): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8').catch(() => '');
  return Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1000;
}
