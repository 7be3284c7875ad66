/** Keeps a replica site's volumes equal to the archive's snapshots. It changes only what differs, so a promotion has little left to do. */
import { UserError } from '@holdfast/base';
import { SNAPSHOTS } from '../volumes/snapshots/snapshot-format.ts';
import type { Work } from '../restore/work.ts';
import { joined, mapAhead, type Pair } from '../volumes/files/listings.ts';
import { type VolumeFiles, findVolume } from '../volumes/files/volume-files.ts';
import { type Entry, DamagedArchive, unlessDamaged, type Archive } from '../archive/archive.ts';
import { Readable } from 'node:stream';
import { storedContent } from '../volumes/snapshots/chunks.ts';
import { type VolumeChoice, planVolumes } from '../volumes/plan-volumes.ts';
import { chosenFiles, leftIn } from '../volumes/restore-volumes.ts';
import { entriesIn } from '../volumes/files/pieces.ts';
import { type FileEntry, pathText } from '../volumes/files/file-entry.ts';
import { FILES_AT_ONCE } from '../volumes/snapshots/store-file.ts';

interface Mirrored {
  readonly files: VolumeFiles;
  /** The snapshots that it was last made equal to, and the content and mode of each of their files. */
  choice?: string;
  known?: ReadonlyMap<string, string>;
}

const OWNER_MAY_ALL = 0o700;

export class FileMirror implements AsyncDisposable {
  readonly #archive: Archive;
  readonly #work: Work;
  readonly #volumes = new Map<string, Mirrored>();
  /** The volumes have every file that was written before this archive time. */
  until: number | undefined;

  constructor(archive: Archive, work: Work) {
    this.#archive = archive;
    this.#work = work;
  }

  /** Moves files that are not from the archive into a folder of their volume. */
  async setAside(): Promise<void> {
    const {
      installation: { volumes, settings },
      signal,
      warn,
    } = this.#work;
    await this[Symbol.asyncDispose]();
    for (const id of settings.volumes === undefined ? [] : await volumes.list(signal)) {
      await using files = await volumes.open(id, { purpose: 'restore', owner: undefined, signal });
      await files.beginRestore();
      await files.swap();
      await files.endSwap();
      const folder = await files.replacedFolder();
      if (folder !== null) warn(leftIn(id, folder));
    }
  }

  /** Follows the snapshots that an entry names. Retention may have thinned those out for a site with a long delay. */
  async follow({ volumes = {}, time }: Entry): Promise<void> {
    const checks = Object.entries(volumes);
    try {
      for (const [volume, { snapshot }] of checks)
        await this.#mirror({ volume, earlier: snapshot, later: [] }, time);
    } catch (error) {
      if (!(error instanceof DamagedArchive && error.object.startsWith(SNAPSHOTS))) throw error;
      return this.restore(time);
    }
    if (checks.length > 0) this.until = Math.min(...checks.map(([, { until }]) => until));
  }

  /** Goes to the files that a restore to this time would have. One damaged file must not prevent a forced promotion. */
  async restore(time: number, skipsDamaged = false): Promise<void> {
    const restored = await this.#choose(time, this.#work);
    if (restored.length === 0) return;
    for (const choice of restored) await this.#mirror(choice, time, skipsDamaged);
    this.until = Math.min(time, ...restored.map(({ lacksSince = time }) => lacksSince));
  }

  /** Reads the files that `restore` would have to copy, and returns their number. No volume changes. */
  async readMissing(head: Entry, work: Work): Promise<number> {
    const { time } = head;
    let count = 0;
    for (const choice of await this.#choose(time, work)) {
      const known = this.#volumes.get(choice.volume)?.known;
      for await (const entry of (await chosenFiles(this.#archive, choice, time)).listing()) {
        if (entry.kind !== 'file' || known?.get(entry.path) === versionOf(entry)) continue;
        const isIntact = await Readable.from(storedContent(this.#archive, entry))
          .every(() => true, { signal: work.signal })
          .catch(unlessDamaged);
        if (isIntact !== true)
          work.warn(`the file ${pathText(entry.path)} would be lost, because it is damaged in the archive`);
        count += 1;
      }
    }
    return count;
  }

  /** Its own warnings do not fail a rehearsal, because the archive keeps a removed volume, and has nothing of a new one. */
  async #choose(time: number, work: Work): Promise<readonly VolumeChoice[]> {
    const { restored, unknown, untouched } = await planVolumes(this.#archive, time, work);
    for (const volume of unknown)
      this.#work.warn(`the archive has the volume ${volume}, which this site's holdfast.yaml lacks`);
    for (const volume of untouched) this.#work.warn(`the archive has no files of the volume ${volume}`);
    return restored;
  }

  async #mirror(choice: VolumeChoice, time: number, skipsDamaged = false): Promise<void> {
    const { volume } = choice;
    const { installation, signal } = this.#work;
    const text = JSON.stringify([choice.earlier, choice.later, choice.later.length > 0 && time]);
    if (this.#volumes.get(volume)?.choice === text) return;
    if (findVolume(installation.settings.volumes, volume) === undefined)
      throw new UserError(describeUnknown(volume));
    const { sources, listing } = await chosenFiles(this.#archive, choice, time);
    const entries = await allOf(listing());
    const mirrored = this.#volumes.get(volume) ?? {
      files: await installation.volumes.open(volume, {
        purpose: 'restore',
        owner: sources.at(-1)?.owner,
        signal,
      }),
    };
    this.#volumes.set(volume, mirrored);
    try {
      await this.#update(mirrored, entries, skipsDamaged);
      mirrored.choice = text;
      mirrored.known = new Map(entries.map((entry) => [entry.path, versionOf(entry)]));
    } catch (error) {
      this.#volumes.delete(volume);
      await mirrored.files[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** A file gets its time last, so one that was left incomplete still differs. */
  async #update(
    { files, known }: Mirrored,
    entries: readonly FileEntry[],
    skipsDamaged: boolean,
  ): Promise<void> {
    const compared = async (): Promise<Pair[]> =>
      (await allOf(joined(entries, entriesIn(files.scan({ tree: 'live' }))))).filter(
        ({ path }) => path !== '',
      );
    await files.beginMirror();
    const pairs = await compared();
    await clearWay(files, pairs);
    const missing = pairs.filter((pair) => !isPresent(pair, known)).flatMap(({ left }) => left ?? []);
    for (const entry of missing) if (entry.kind !== 'file') await files.stage(entry);
    const store = (entry: FileEntry): Promise<void> =>
      files.stage(entry, storedContent(this.#archive, entry)).catch((error: unknown) => {
        if (!skipsDamaged || !(error instanceof DamagedArchive)) throw error;
        this.#work.warn(`the file ${pathText(entry.path)} is lost: ${error.message}`);
        return files.unstage(entry);
      });
    for await (const _ of mapAhead(
      Readable.from(missing.filter(({ kind }) => kind === 'file')),
      FILES_AT_ONCE,
      store,
    ))
      this.#work.signal.throwIfAborted();
    for (const { left, right } of (await compared()).toReversed())
      if (left?.kind === 'folder' && (left.modified !== right?.modified || left.mode !== right.mode))
        await files.closeFolder(left);
  }

  /** Releases the volumes, because an instance may need one on another node. */
  async [Symbol.asyncDispose](): Promise<void> {
    const all = [...this.#volumes.values()];
    this.#volumes.clear();
    await Promise.allSettled(all.map(async ({ files }) => files[Symbol.asyncDispose]()));
  }
}

/** Makes read-only folders writable, and removes what the snapshot lacks. */
async function clearWay(files: VolumeFiles, pairs: readonly Pair[]): Promise<void> {
  for (const { right } of pairs)
    if (right?.kind === 'folder' && (right.mode & OWNER_MAY_ALL) !== OWNER_MAY_ALL)
      await files.closeFolder({ ...right, mode: right.mode | OWNER_MAY_ALL });
  for (const { left, right } of pairs.toReversed())
    if (right !== undefined && left?.kind !== right.kind) await files.unstage(right);
}

/** Returns a sentence for each volume of the primary site that this one lacks. */
export function unknownVolumes({ volumes = {} }: Entry, { installation }: Work): string[] {
  return Object.keys(volumes)
    .filter((volume) => findVolume(installation.settings.volumes, volume) === undefined)
    .map(describeUnknown);
}

function describeUnknown(volume: string): string {
  return `the primary site has the volume ${volume}, so release its holdfast.yaml here too`;
}

function versionOf({ sha256, mode }: FileEntry): string {
  return `${sha256} ${mode}`;
}

/** Kubernetes changes the modes of a volume's files, so a mode is compared with the previous snapshot's. Pure. */
function isPresent({ path, left, right }: Pair, known: Mirrored['known']): boolean {
  if (left === undefined || left.kind !== right?.kind) return false;
  if (left.kind !== 'file') return left.target === right.target;
  return (
    left.size === right.size &&
    left.modified === right.modified &&
    (known?.get(path) ?? versionOf(left)) === versionOf(left)
  );
}

function allOf<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  return Readable.from(items).toArray();
}
