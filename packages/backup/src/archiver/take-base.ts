/** Takes a base backup from the primary. It counts only once the archive has its last transaction from the same run of that server. */
import { createHash } from 'node:crypto';
import { OperationError, pollUntil } from '@holdfast/base';
import { tapped } from '@holdfast/base/files';
import { sequenceOf } from '@holdfast/mariadb-ha/backup';
import type { Archive } from '../archive/archive.ts';
import { baseNames, compactTime, type Base } from '../archive/format.ts';
import type { LogArchiver } from './log-archiver.ts';

export interface BaseRequest {
  readonly archive: Archive;
  readonly archiver: LogArchiver;
  readonly database: string;
  /** The size of the last base backup. */
  readonly expectedBytes?: number | undefined;
  readonly now: () => number;
  /** Receives the number of bytes that have been read so far. */
  readonly onBytes: (bytes: number) => void;
  readonly signal: AbortSignal;
}

/** How long the archiver may make no progress while it catches up, before and after the backup, in ms. */
const CATCH_UP = { interval: 50, timeout: 600_000 };

export async function takeBase(request: BaseRequest): Promise<Base> {
  const { archive, archiver, database, now, signal } = request;
  const { follower } = archiver;
  const startedAt = now();
  archiver.hurry(startedAt);
  await catchUp(request, startedAt, () => archiver.archivedUntil >= startedAt);
  const { head } = archiver;
  const { primary, source } = follower;
  if (head === undefined || primary === undefined)
    throw new OperationError('no primary of the database responds');
  const id = compactTime(startedAt);
  const over = new AbortController();
  try {
    const stream = await primary.base({ id, database }, AbortSignal.any([signal, over.signal]));
    const { read, ...stored } = await upload(stream, id, request);
    const { gtid, bytes, settings, omitted } = await primary.baseResult({ id });
    if (bytes !== read) throw new OperationError('the stream of mariadb-backup is incomplete');
    const time = now();
    archiver.flush(time);
    await catchUp(
      request,
      time,
      () =>
        ((archiver.head?.time ?? 0) >= time &&
          sequenceOf(archiver.head?.position.gtid) >= sequenceOf(gtid)) ||
        follower.source !== source,
    );
    if (follower.source !== source)
      throw new OperationError('the primary has changed or restarted meanwhile');
    const downtime = archiver.head?.totals?.downtime;
    const base = {
      id,
      startedAt,
      time,
      segment: head.segment,
      entry: head.number,
      downtime,
      gtid,
      server: primary.id,
      settings,
      omitted,
      ...stored,
    };
    await archive.createNote(baseNames(id).note, base, signal);
    return base;
  } catch (error) {
    // Retention deletes it if this fails too.
    await archive.store
      .remove(baseNames(id).note)
      .then(() => archive.store.remove(baseNames(id).data))
      .catch(() => undefined);
    throw error;
  } finally {
    over.abort();
  }
}

async function catchUp(
  { archiver, signal }: BaseRequest,
  time: number,
  isDone: () => boolean,
): Promise<void> {
  const progress = (): unknown => archiver.progressTowards(time);
  if (await pollUntil(isDone, { ...CATCH_UP, progress, signal })) return;
  throw new OperationError(archiver.problem ?? 'the archive has not caught up with the database');
}

async function upload(
  stream: AsyncIterable<Buffer>,
  id: string,
  { archive, expectedBytes, onBytes, signal }: BaseRequest,
): Promise<Pick<Base, 'bytes' | 'sha256'> & { readonly read: number }> {
  const hash = createHash('sha256');
  let read = 0;
  let bytes = 0;
  const source = tapped(stream, (chunk) => {
    read += chunk.length;
    onBytes(read);
  });
  const stored = tapped(archive.sealed(source), (chunk) => {
    hash.update(chunk);
    bytes += chunk.length;
  });
  if (!(await archive.store.create(baseNames(id).data, stored, { signal, expectedBytes })))
    throw new OperationError(`${id} exists already`);
  return { read, bytes, sha256: hash.digest('hex') };
}
