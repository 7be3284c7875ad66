/** Measures how soon a file is in the archive in S3, and what following 100,000 files costs while none of them changes. It needs no database. */
import { execFileSync, fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, linkSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import {
  Archive,
  FolderStore,
  listSnapshots,
  readPiece,
  readSnapshot,
  snapshotName,
} from '@holdfast/backup/testing';
import { pollUntil } from '@holdfast/base';
import { BUCKET, S3Server } from '@holdfast/backup/testing/s3-server';
import type { Bench } from './bench.ts';
import { format, median, type Measurement } from './measurement.ts';
import { childrenCpuSeconds, cpuSeconds } from './process-cost.ts';

const FOLDERS = 1_000;
const FILES_PER_FOLDER = 100;
const WRITES = 200;
/** All values are in ms. `scan` is Holdfast's interval for so many files that it cannot watch. */
const TIMING = { scan: 25_000, write: 250, patience: 300_000 } as const;
/** Each way is measured at rest for one or three of the periods between its scans, in ms. */
const WAYS = [
  { name: 'watched', rest: 130_000 },
  { name: 'scanned', rest: 3 * TIMING.scan },
] as const;
const GOALS = { lag: 30, cpu: 3 };

const pathOf = (folder: number, name: string): string => `${folder % 10}/${folder}/${name}`;

export const volumes: Bench = {
  title: 'the backup of a volume with 100,000 files',
  async run(progress) {
    await using s3 = await S3Server.start();
    await using resources = new AsyncDisposableStack();
    const root = await mkdtemp(join(tmpdir(), 'holdfast-volume-'));
    resources.defer(() => rm(root, { recursive: true }));
    progress('creating the files');
    createTree(root);
    const keeper = fork(
      join(import.meta.dirname, 'volume-keeper.ts'),
      [root, `s3://${BUCKET}/shop`, s3.endpoint],
      {
        env: s3.env,
        execArgv: ['--max-semi-space-size=2'],
      },
    );
    resources.defer(() => void keeper.kill());
    const measurements: Measurement[] = [];
    for (const way of WAYS) {
      // A file with two links ends the watch, as a network file system does.
      if (way.name === 'scanned') linkSync(join(root, pathOf(0, 'picture-1.jpg')), join(root, 'link'));
      progress(`${way.name}: waiting for a snapshot`);
      await untilArchived(keeper);
      progress(`${way.name}: at rest`);
      measurements.push(...(await atRest(way, { s3, keeper, root })));
      progress(`${way.name}: writing`);
      measurements.push(lagMeasurement(way, await lagsOf(way, { s3, keeper, root })));
    }
    return measurements;
  },
};

type Way = (typeof WAYS)[number];

interface Subject {
  readonly s3: S3Server;
  readonly keeper: ChildProcess;
  readonly root: string;
}

async function atRest({ name, rest }: Way, { s3, keeper, root }: Subject): Promise<Measurement[]> {
  s3.requests.length = 0;
  const finds: number[] = [];
  const timer = setInterval(() => finds.push(findSeconds(root)), rest / 5 - 1_000);
  const total = await percentOver(rest, keeper.pid ?? Number.NaN).finally(() => clearInterval(timer));
  return [
    {
      name: `volumes.${name}.cpu`,
      value: total,
      unit: '%',
      goal: GOALS.cpu,
      peer: (100 * 1_000 * median(finds)) / TIMING.scan,
      about: `of one core, over ${rest / 1_000} s at rest; against find -printf every 25 s`,
    },
    {
      name: `volumes.${name}.requests`,
      value: s3.requests.length,
      unit: 'requests',
      goal: 0,
      about: `to S3 in ${rest / 1_000} s at rest`,
    },
  ];
}

/** The files are empty, because a scan reads none of them, and their first snapshot then takes no request for each. */
function createTree(tree: string): void {
  for (let folder = 0; folder < FOLDERS; folder += 1) {
    mkdirSync(join(tree, pathOf(folder, '')), { recursive: true });
    for (let file = 0; file < FILES_PER_FOLDER; file += 1)
      writeFileSync(join(tree, pathOf(folder, `picture-${file}.jpg`)), '');
  }
}

async function percentOver(duration: number, pid: number): Promise<number> {
  const before = cpuSeconds(pid);
  await delay(duration);
  return (100 * 1_000 * (cpuSeconds(pid) - before)) / duration;
}

function findSeconds(root: string): number {
  const before = childrenCpuSeconds();
  execFileSync('find', [root, '-printf', '%p %s %T@ %C@\\n'], { stdio: 'ignore' });
  return childrenCpuSeconds() - before;
}

async function untilArchived(keeper: ChildProcess): Promise<void> {
  const time = Date.now();
  const isArchived = async (): Promise<boolean> => {
    keeper.send('?');
    const [until] = (await once(keeper, 'message', { signal: AbortSignal.timeout(TIMING.patience) })) as [
      number,
    ];
    return until > time;
  };
  if (!(await pollUntil(isArchived, { interval: 500, timeout: TIMING.patience })))
    throw new Error('the files were not archived');
}

/** Half of the writes create a file, and half change one in place. A lag ends when S3 has the note of a snapshot with that write. */
async function lagsOf(way: Way, { s3, keeper, root }: Subject): Promise<number[]> {
  const archive = new Archive(new FolderStore(join(s3.folder, 'shop')), { identities: [], recipients: [] });
  const written = new Map<string, number>();
  const began = Date.now();
  for (let count = 0; count < WRITES; count += 1) {
    const path = pathOf(
      (count * 337) % FOLDERS,
      count % 2 === 0 ? `${way.name}.jpg` : `picture-${10 + WAYS.indexOf(way)}.jpg`,
    );
    written.set(path, Date.now());
    appendFileSync(join(root, path), `${count}`.repeat(20_000));
    await delay(TIMING.write);
  }
  await untilArchived(keeper);
  const lags: number[] = [];
  for await (const { path, storedAt } of storedFiles(archive, began)) {
    const at = written.get(path);
    if (at !== undefined && written.delete(path)) lags.push((storedAt - at) / 1_000);
  }
  if (written.size > 0) throw new Error(`${written.size} writes are in no snapshot`);
  return lags.toSorted((a, b) => a - b);
}

/** Yields the files that are not empty, for each snapshot since a time. */
async function* storedFiles(
  archive: Archive,
  since: number,
): AsyncGenerator<{ path: string; storedAt: number }> {
  const all = (await listSnapshots(archive)).get('uploads') ?? [];
  for (const ref of all.filter(({ time }) => time > since)) {
    const storedAt = statSync(join(archive.store.location, snapshotName(ref))).mtimeMs;
    for (const piece of (await readSnapshot(archive, ref)).listing)
      yield* (await readPiece(archive, piece)).flatMap(({ path, size }) =>
        size > 0 ? [{ path, storedAt }] : [],
      );
  }
}

function lagMeasurement({ name }: Way, lags: readonly number[]): Measurement {
  return {
    name: `volumes.${name}.lag`,
    value: lags[Math.ceil(0.99 * lags.length) - 1] ?? Number.NaN,
    unit: 's',
    goal: GOALS.lag,
    about: `p99 of ${lags.length} writes; the median is ${format(median(lags))} s, and the longest ${format(lags.at(-1) ?? 0)} s`,
  };
}
