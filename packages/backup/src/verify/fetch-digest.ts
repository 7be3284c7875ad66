/** Gets the digest of the live database, and finds its position in the archive. It is kept in a file, so memory does not grow with it. */
import { createReadStream, createWriteStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import { messageOf, OperationError } from '@holdfast/base';
import { printable } from '@holdfast/base/text';
import type { BackupServer, DigestLine } from '@holdfast/mariadb-ha/backup';
import type { Archive, Entry } from '../archive/archive.ts';
import type { Base, Point } from '../archive/format.ts';
import { endOf, History, type Route } from '../archive/history.ts';
import { backupProcess } from '../archiver/control.ts';
import { followsFailover, isSuspect } from '../archiver/owed-base.ts';
import { withProgress } from '../archiver/show-progress.ts';
import type { Work } from '../restore/work.ts';

export interface LiveDigest {
  readonly file: string;
  /** The way to the digest's position. */
  readonly route: Route;
  /** That position, and the database's when the digest had ended. */
  readonly start: Point;
  readonly end: Point;
}

/** The live database gave no digest, which says nothing about the archive. */
export class NoDigest extends OperationError {
  /** Another attempt may work. */
  readonly isPassing: boolean;

  constructor(message: string, isPassing = false) {
    super(message);
    this.isPassing = isPassing;
  }
}

/** @throws NoDigest */
export async function fetchDigest(archive: Archive, file: string, work: Work): Promise<LiveDigest> {
  const { signal } = work;
  try {
    const { head, bases } = await flushed(archive, work);
    const primary = await primaryOf(work);
    // Without a newer base backup, a difference would be one that is known, and is about to end.
    if (needsBase(head, bases.at(-1), primary)) await withProgress(backupProcess(work).takeBase(), work);
    const [first, last] = await downloadDigest(primary, file, work);
    const history = await flushed(archive, work);
    const start = await pointOf(history, first, head.segment);
    const end = await pointOf(history, last, head.segment);
    const [route] = await history.routes(start);
    if (route === undefined) throw new NoDigest('no base backup is older than its position', true);
    return { file, route, start, end };
  } catch (error) {
    signal.throwIfAborted();
    throw error instanceof NoDigest ? error : new NoDigest(messageOf(error));
  }
}

function needsBase({ segment, totals, time }: Entry, last: Base | undefined, { id }: BackupServer): boolean {
  return last?.segment !== segment || isSuspect(totals, last) || followsFailover(totals, last, id, time);
}

/** Only a backup process that follows the live database into this archive can flush. */
async function flushed(archive: Archive, work: Work): Promise<History> {
  await backupProcess(work).flush();
  return History.read(archive, () => undefined);
}

async function primaryOf({ installation }: Work): Promise<BackupServer> {
  for (const server of await installation.servers())
    if ((await server.describe().catch(() => undefined))?.sequence !== undefined) return server;
  throw new NoDigest('no primary of the database responds', true);
}

/** @returns the sequence numbers at its start and at its end */
export async function downloadDigest(
  primary: BackupServer,
  file: string,
  work: Work,
): Promise<[number, number]> {
  const { installation, progress, signal } = work;
  const over = new AbortController();
  const sequences: number[] = [];
  try {
    const input = await primary.digest(
      { database: installation.settings.database },
      AbortSignal.any([signal, over.signal]),
    );
    const watched = async function* (): AsyncGenerator<string, void> {
      for await (const text of createInterface({ input })) {
        const line = JSON.parse(text) as DigestLine;
        if (line.kind === 'failure') throw new Error(line.problem);
        if (line.kind === 'table') progress(`reading the live table ${printable(line.table.name)}`);
        if ('sequence' in line) sequences.push(line.sequence);
        yield `${text}\n`;
      }
    };
    await pipeline(watched, createWriteStream(file, { mode: 0o600 }));
  } catch (error) {
    throw new NoDigest(`${primary.id} could not be read: ${messageOf(error)}`, true);
  } finally {
    over.abort();
  }
  const [first, last] = sequences;
  if (first === undefined || last === undefined)
    throw new NoDigest(`${primary.id} stopped while it was read`, true);
  return [first, last];
}

async function pointOf(history: History, sequence: number, segment: number): Promise<Point> {
  const [entry] = await history.entriesWith(sequence);
  if (entry?.segment !== segment)
    throw new NoDigest("the archive does not have the live database's position", true);
  return { ...endOf(entry), sequence };
}

export async function* linesOf({ file }: Pick<LiveDigest, 'file'>): AsyncGenerator<DigestLine, void> {
  const input = createReadStream(file);
  try {
    for await (const text of createInterface({ input })) yield JSON.parse(text) as DigestLine;
  } finally {
    input.destroy();
  }
}
