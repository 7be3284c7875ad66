/** Deletes the snapshots that no restorable time needs, and then the chunks that no snapshot names. */
import { unlessDamaged, type Archive } from '../../archive/archive.ts';
import { inGroups, isHeld } from '../../archive/retention.ts';
import { mapAhead } from '../files/listings.ts';
import { findVolume, type BackedUpVolume } from '../files/volume-files.ts';
import {
  CHUNK_ID,
  CHUNKS,
  snapshotIn,
  snapshotName,
  SNAPSHOTS,
  type Snapshot,
  type SnapshotRef,
} from './snapshot-format.ts';
import { chunksIn, listSnapshots, readSnapshot, writeSnapshot } from './snapshots.ts';
import { FILES_AT_ONCE } from './store-file.ts';
import { unlessLocked } from '../../store/object-store.ts';

export interface SnapshotRetention {
  /** The earliest time that must stay restorable. */
  readonly start: number;
  readonly volumes: readonly BackedUpVolume[] | undefined;
  readonly now: number;
  /** The snapshots that the next ones of this process build on. */
  readonly inUse?: readonly SnapshotRef[];
  readonly signal?: AbortSignal;
}

/** Of the continuous snapshots that are older than `after`, the last of each `period` is kept. Both are in ms. */
const THINNING = { after: 6 * 3_600_000, period: 900_000 } as const;

type Kept = SnapshotRef & Pick<Snapshot, 'continuous' | 'restored' | 'retired'>;

/**
 * A volume that is no longer backed up loses even its last snapshot, once it has been retired for long enough. Pure.
 * @param snapshots those of one volume, oldest first
 */
export function expiredSnapshots<One extends Kept>(
  snapshots: readonly One[],
  { start, volumes, now, inUse = [] }: SnapshotRetention,
): One[] {
  const periodOf = ({ time }: Kept): number => Math.floor(time / THINNING.period);
  return snapshots.filter((one, index) => {
    const next = snapshots[index + 1];
    if (inUse.some(({ volume, time }) => volume === one.volume && time === one.time)) return false;
    if (next === undefined)
      return one.retired === true && one.time <= start && findVolume(volumes, one.volume) === undefined;
    const isSuperseded = next.restored !== true && periodOf(next) === periodOf(one);
    return (
      next.time <= start || (one.continuous === true && isSuperseded && next.time < now - THINNING.after)
    );
  });
}

/**
 * Snapshots of this process may run meanwhile, if they tell `sweep` of each chunk. Any other process that takes one holds the archive.
 * @returns how many objects were deleted
 * @throws DamagedArchive if a kept snapshot cannot be read, because what it needs is then not known
 */
export async function retainSnapshots(
  archive: Archive,
  retention: SnapshotRetention,
  sweep: Sweep = new Sweep(),
): Promise<number> {
  const { signal, now } = retention;
  const all = [...(await listSnapshots(archive)).values()];
  requireInUse(archive, all.flat(), retention);
  if (all.length === 0) return 0;
  let deleted = 0;
  for await (const names of inGroups(expiredNotes(archive, all, retention))) {
    if (await isHeld(archive, now)) return deleted;
    // A snapshot that is locked stays listed, so its chunks are marked below.
    for (const name of names) deleted += Number(await unlessLocked(archive.store.remove(name)));
  }
  // A restore adds a snapshot with an earlier time, which only a listing from before its start or after its end is sure to reveal.
  if (await isHeld(archive, now)) return deleted;
  await sweep.mark(archive, signal);
  for await (const names of inGroups(sweep.unneeded(archive))) {
    if (await isHeld(archive, now)) return deleted;
    await sweep.mark(archive, signal);
    deleted += await sweep.remove(archive, names, signal);
  }
  return deleted;
}

/** The next snapshot would name the chunks of one whose note is lost, so they must not be taken for unneeded. */
function requireInUse(
  archive: Archive,
  all: readonly SnapshotRef[],
  { inUse = [] }: SnapshotRetention,
): void {
  const listed = new Set(all.map(snapshotName));
  const missing = inUse.map(snapshotName).find((name) => !listed.has(name));
  if (missing !== undefined) throw archive.damaged(missing, 'is missing');
}

async function* expiredNotes(
  archive: Archive,
  volumes: readonly (readonly SnapshotRef[])[],
  retention: SnapshotRetention,
): AsyncGenerator<string, void> {
  for (const refs of volumes) {
    const snapshots = await summariesOf(archive, refs, retention);
    await retire(archive, snapshots.at(-1), retention);
    for (const expired of expiredSnapshots(snapshots, retention)) {
      retention.signal?.throwIfAborted();
      yield snapshotName(expired);
    }
  }
}

/** Reads only the notes that can make a difference. One that is damaged counts as a snapshot that is never thinned out. */
async function summariesOf(
  archive: Archive,
  refs: readonly SnapshotRef[],
  retention: SnapshotRetention,
): Promise<Kept[]> {
  const assumed = refs.map((ref) => ({ ...ref, continuous: true }));
  const inDoubt = new Set<SnapshotRef>(expiredSnapshots(assumed, { ...retention, start: -Infinity }));
  const summary = async ([index, ref]: [number, SnapshotRef]): Promise<Kept> => {
    const matters =
      index === refs.length - 1 || [index - 1, index].some((at) => inDoubt.has(assumed[at] ?? ref));
    const note = matters ? await readSnapshot(archive, ref).catch(unlessDamaged) : undefined;
    return { ...ref, continuous: note?.continuous, restored: note?.restored, retired: note?.retired };
  };
  const summaries: Kept[] = [];
  for await (const one of mapAhead(ReadableStream.from(refs.entries()), FILES_AT_ONCE, summary))
    summaries.push(one);
  return summaries;
}

/** The last snapshot of a volume at rest may be older than `keep`, so the time until it is deleted counts from here. */
async function retire(
  archive: Archive,
  last: Kept | undefined,
  { volumes, now }: SnapshotRetention,
): Promise<void> {
  if (last === undefined || last.retired === true || findVolume(volumes, last.volume) !== undefined) return;
  const snapshot = await readSnapshot(archive, last).catch(unlessDamaged);
  const time = Math.max(now, last.time + 1);
  if (snapshot !== undefined) await writeSnapshot(archive, { ...snapshot, time, retired: true });
}

/** Knows which chunks are needed, while snapshots go on. */
export class Sweep {
  readonly #needed = new ChunkFilter();
  readonly #marked = new Set<string>();
  #newest: string | undefined;
  #removal: { readonly id: string; readonly done: Promise<unknown> } | undefined;

  /** Keeps a chunk. Once the result has settled, the chunk is either gone or stays. */
  use(id: string): Promise<unknown> | undefined {
    this.#needed.add(id);
    return this.#removal?.id === id ? this.#removal.done : undefined;
  }

  /** Keeps what the snapshots name. A later call adds the snapshots that were written since. */
  async mark(archive: Archive, signal: AbortSignal | undefined): Promise<void> {
    if (this.#newest !== undefined && !(await hasNewer(archive, this.#newest))) return;
    const refs = [...(await listSnapshots(archive)).values()].flat();
    this.#newest = refs.map(snapshotName).toSorted().at(-1) ?? `${SNAPSHOTS}/`;
    const isNew = (name: string): boolean => this.#marked.size < this.#marked.add(name).size;
    const markOne = async (ref: SnapshotRef): Promise<void> => {
      for (const piece of (await readSnapshot(archive, ref)).listing) {
        if (!isNew(piece.chunk)) continue;
        this.#needed.add(piece.chunk);
        for (const id of await chunksIn(archive, piece)) this.#needed.add(id);
      }
    };
    const unmarked = ReadableStream.from(refs.filter((ref) => isNew(snapshotName(ref))));
    for await (const _ of mapAhead(unmarked, FILES_AT_ONCE, markOne)) signal?.throwIfAborted();
  }

  async *unneeded({ store }: Archive): AsyncGenerator<string, void> {
    for await (const name of store.list(CHUNKS)) if (this.#isUnneeded(idIn(name))) yield name;
  }

  /** @returns how many of these chunks were still unneeded */
  async remove(
    { store }: Archive,
    names: readonly string[],
    signal: AbortSignal | undefined,
  ): Promise<number> {
    let removed = 0;
    for (const name of names) {
      signal?.throwIfAborted();
      if (!this.#isUnneeded(idIn(name))) continue;
      const removal = store.remove(name);
      this.#removal = { id: idIn(name), done: removal.catch(() => undefined) };
      removed += Number(await unlessLocked(removal));
    }
    return removed;
  }

  #isUnneeded(id: string): boolean {
    return CHUNK_ID.test(id) && !this.#needed.mayHave(id);
  }
}

function idIn(name: string): string {
  return name.slice(name.lastIndexOf('/') + 1);
}

/** A snapshot that another process has written meanwhile may use a chunk that was unneeded. */
async function hasNewer({ store }: Archive, newest: string): Promise<boolean> {
  for await (const name of store.list(SNAPSHOTS, newest)) if (snapshotIn(name) !== undefined) return true;
  return false;
}

/** A Bloom filter of 16 MiB, however many chunks there are. With ten million, it keeps 1 % of the unneeded ones. */
class ChunkFilter {
  readonly #bytes = new Uint8Array(2 ** 24);

  add(id: string): void {
    for (const [index, bit] of bitsOf(id)) this.#bytes[index] = (this.#bytes[index] ?? 0) | bit;
  }

  mayHave(id: string): boolean {
    return bitsOf(id).every(([index, bit]) => ((this.#bytes[index] ?? 0) & bit) !== 0);
  }
}

/** An id is a hash already, so its parts serve as the filter's hash functions. */
function bitsOf(id: string): (readonly [index: number, bit: number])[] {
  return [0, 8, 16, 24].map((start) => {
    const number = Number.parseInt(id.slice(start, start + 7), 16);
    return [number >>> 4, 1 << (number & 7)];
  });
}
