/** Merges old entries into larger objects, because a busy day has 216,000 and each costs a request to read, to list and to delete. */
import { OperationError } from '@holdfast/base';
import { readOnly, removeUnlocked, unlessLocked, type ObjectStore } from '../store/object-store.ts';
import { Archive, unlessDamaged, type Entry } from './archive.ts';
import { entryName, mergedName, numberIn, rangeOf, type Range } from './format.ts';
import { chainOf } from './read-log.ts';
import { isHeld } from './retention.ts';
import { compressed, WrongKey } from './sealing.ts';
import { readMerged, streamOf } from './stored-entries.ts';
import { toTar } from './tar.ts';

/** Entries are merged once they are this many ms old. */
export const MERGE_AFTER = 3_600_000;
/** A merged object is held in memory. Larger entries gain little, because their transfer takes longer than the round trip. */
const MAX_BYTES = 16 * 1024 ** 2;
const READS_AT_ONCE = 10;

export class LogMerger {
  readonly #archive: Archive;
  readonly #app: string;
  /** The next range to merge, and the time of its last entry. */
  #next: Range | undefined;
  #time: number | undefined;

  constructor(archive: Archive, app: string) {
    this.#archive = archive;
    this.#app = app;
  }

  /**
   * Merges the next range if it is old enough. The last entries always stay as they are, since writers look for them.
   * @param since the first entry that is worth trying, if no later one is merged
   * @returns whether it is done with a range
   */
  async step(head: Entry, since: number, now: number, signal: AbortSignal): Promise<boolean> {
    const archive = this.#archive;
    if (head.number <= rangeOf(since).last + 1) return false;
    this.#next ??= await this.#resumeAt(since);
    const range = this.#next;
    if (head.number <= range.last + 1) return false;
    this.#time ??= (await archive.header(range.last).catch(unlessUnreadable))?.time ?? 0;
    if (head.time - this.#time < MERGE_AFTER) return false;
    if (await isHeld(archive, now)) throw new OperationError('a restore is reading the archive');
    await mergeRange(archive, this.#app, range, signal);
    this.#next = rangeOf(range.last + 1);
    this.#time = undefined;
    return true;
  }

  /** The last merge is repeated, because it may have been interrupted before it had deleted everything. */
  async #resumeAt(since: number): Promise<Range> {
    for await (const name of this.#archive.store.list('merged', mergedName(since)))
      since = numberIn(name) || since;
    return rangeOf(since);
  }
}

function unlessUnreadable(error: unknown): undefined {
  return error instanceof WrongKey ? undefined : unlessDamaged(error);
}

/**
 * Leaves a range as it is if it is too large, incomplete or damaged. An entry is deleted only after its copy has been read back
 * from the store and checked.
 */
export async function mergeRange(
  archive: Archive,
  app: string,
  range: Range,
  signal: AbortSignal,
): Promise<void> {
  const { store } = archive;
  if (!(await store.has(mergedName(range.first)))) {
    const files = await download(store, range, signal);
    if (files === undefined || (await checked(archive, files, range, signal)) === undefined) return;
    await archive.upgradeFormat(app);
    await store.create(mergedName(range.first), compressed([await toTar(files)]), { signal });
  }
  const entries = await checked(archive, (await readMerged(store, range.first)) ?? new Map(), range, signal);
  const [first, ...names] = (entries ?? [])
    .filter((entry) => !stopsFormerWriter(entry))
    .map(({ number }) => entryName(number));
  // If the oldest is locked, all are. Retention deletes them later, and restores read the merged object meanwhile.
  if (first !== undefined && (await unlessLocked(store.remove(first)))) await removeUnlocked(store, names);
}

/**
 * A writer that was away while another took over must find its next number taken, however late it returns. That is the number of
 * the other's first entry. Holdfast 0.3 does not mark those, but begins a segment or forces one.
 */
function stopsFormerWriter({ opens, forced, number, segment }: Entry): boolean {
  return opens === true || forced === true || number === segment;
}

async function download(
  store: ObjectStore,
  { first, last }: Range,
  signal: AbortSignal,
): Promise<Map<string, Buffer> | undefined> {
  const names = Array.from({ length: last - first + 1 }, (_, index) => entryName(first + index));
  const files = new Map(names.map((name) => [name, Buffer.alloc(0)]));
  let bytes = 0;
  const work = async (): Promise<void> => {
    for (let name = names.shift(); name !== undefined && bytes <= MAX_BYTES; name = names.shift()) {
      signal.throwIfAborted();
      const chunks: Uint8Array[] = [];
      for await (const chunk of (await store.read(name)) ?? []) {
        bytes += chunk.length;
        if (bytes > MAX_BYTES) return;
        chunks.push(chunk);
      }
      files.set(name, Buffer.concat(chunks));
    }
  };
  await Promise.all(Array.from({ length: READS_AT_ONCE }, work));
  return bytes > MAX_BYTES ? undefined : files;
}

/** Reads the files as a restore would. Returns their headers, or undefined unless all are intact. */
async function checked(
  { store, keys }: Archive,
  files: ReadonlyMap<string, Buffer>,
  { first, last }: Range,
  signal: AbortSignal,
): Promise<Entry[] | undefined> {
  const read: ObjectStore['read'] = (name) => {
    const content = files.get(name);
    return Promise.resolve(content && streamOf(content));
  };
  const entries: Entry[] = [];
  try {
    for await (const { entry, log } of chainOf(
      new Archive({ ...readOnly(store), read }, keys),
      [first, last],
      signal,
    )) {
      for await (const _ of log);
      entries.push(entry);
    }
    return entries;
  } catch (error) {
    return unlessUnreadable(error);
  }
}
