/** Finds the snapshots that fit a database which is restored to a time. */
import { messageOf, OperationError } from '@holdfast/base';
import { DamagedArchive, type Archive } from '../archive/archive.ts';
import type { VolumeCheck } from '../archive/format.ts';
import { holdArchive } from '../archive/retention.ts';
import type { Work } from '../restore/work.ts';
import { findVolume } from './files/volume-files.ts';
import type { Snapshot, SnapshotRef } from './snapshots/snapshot-format.ts';
import { listSnapshots, readPiece, readSnapshot } from './snapshots/snapshots.ts';
import { takeSnapshot } from './snapshots/take-snapshot.ts';

export interface VolumeChoice {
  readonly volume: string;
  /** The time of the last snapshot that was finished by the target. */
  readonly earlier?: number | undefined;
  /** The times of the snapshots that add what was written between that one and the target. */
  readonly later: readonly number[];
  /** Set if no snapshot has the files that were written between this time and the target. */
  readonly lacksSince?: number | undefined;
}

export interface VolumesPlan {
  readonly restored: readonly VolumeChoice[];
  /** The volumes that have no snapshot for that time, and stay as they are. */
  readonly untouched: readonly string[];
  /** The volumes in the archive that the application does not back up. */
  readonly unknown: readonly string[];
  /** The services that stop for the swap. */
  readonly stops: readonly string[];
}

type Candidate = Pick<Snapshot, 'volume' | 'startedAt' | 'time' | 'restored' | 'previous'>;

/** A restore combines at most `combined` later snapshots, and looks among `searched` for one that began after its target. */
const LATER = { combined: 4, searched: 200 } as const;

/**
 * Returns undefined if no snapshot says anything about that time. Pure.
 * @param snapshots those of one volume, oldest first
 * @param checked what the archive's last entry says about the volume
 */
export function chooseSnapshots(
  snapshots: readonly Candidate[],
  time: number,
  checked?: VolumeCheck,
): VolumeChoice | undefined {
  const checks = [checked, ...snapshots.map(({ previous }) => previous)].filter((one) => one !== undefined);
  const completeUntil = (one: Candidate): number =>
    Math.max(one.startedAt, ...checks.map(({ snapshot, until }) => (snapshot <= one.time ? until : 0)));
  const earlier = snapshots.findLast((one) => one.time <= time);
  const used = earlier === undefined ? [] : [earlier];
  for (const next of snapshots.filter((one) => one.time > time)) {
    const last = used.at(-1);
    if (next.restored === true || (last !== undefined && completeUntil(last) >= time)) break;
    used.push(next);
  }
  const last = used.at(-1);
  if (last === undefined) return undefined;
  // There are more only while a large file is being stored, which the last one has.
  const later = used
    .filter((one) => one !== earlier)
    .filter((one, index) => index < LATER.combined - 1 || one === last)
    .map((one) => one.time);
  const lacksSince = completeUntil(last) < time ? completeUntil(last) : undefined;
  return { volume: last.volume, earlier: earlier?.time, later, lacksSince };
}

export async function planVolumes(archive: Archive, time: number, work: Work): Promise<VolumesPlan> {
  const { volumes = [] } = work.installation.settings;
  const restored: VolumeChoice[] = [];
  const unknown: string[] = [];
  const snapshots = await listSnapshots(archive);
  // Without it, the plan only warns of more missing files than there are.
  const head = snapshots.size === 0 ? undefined : await archive.head(() => undefined).catch(() => undefined);
  for (const [id, all] of snapshots) {
    const choice = await chooseIntact(archive, { all, time, checked: head?.volumes?.[id] }, work);
    if (choice === undefined) continue;
    if (findVolume(volumes, id) === undefined) unknown.push(id);
    else restored.push(choice);
  }
  const found = new Set(restored.map(({ volume }) => findVolume(volumes, volume)?.volume));
  return {
    restored,
    untouched: volumes.filter((volume) => !found.has(volume)).map(({ name }) => name),
    unknown,
    stops: [...new Set(volumes.filter((volume) => found.has(volume)).flatMap(({ stops }) => stops))],
  };
}

interface Search {
  readonly all: readonly SnapshotRef[];
  readonly time: number;
  readonly checked: VolumeCheck | undefined;
}

/** Reads outwards from the target, and no further than it must. A later snapshot that is damaged only makes the plan less complete. */
async function chooseIntact(
  archive: Archive,
  { all, time, checked }: Search,
  { warn }: Work,
): Promise<VolumeChoice | undefined> {
  const warned = new Set<string>();
  const leaveOut = (error: unknown): undefined => {
    if (!(error instanceof DamagedArchive)) throw error;
    if (warned.size < warned.add(error.message).size) warn(`${error.message}, so its snapshot is left out`);
    return undefined;
  };
  const split = all.findLastIndex((one) => one.time <= time) + 1;
  const read = (ref: SnapshotRef): Promise<Snapshot | undefined> =>
    readSnapshot(archive, ref).catch(leaveOut);
  const { value: earlier } = await intact(all.slice(0, split).toReversed(), read).next();
  const found: Snapshot[] = earlier === undefined ? [] : [earlier];
  // The pieces of the earlier snapshot are needed in any case.
  const pieces = new Map(earlier?.listing.map(({ chunk }) => [chunk, true]));
  const isIntact = async ({ listing }: Snapshot): Promise<boolean> => {
    for (const piece of listing)
      if (!pieces.has(piece.chunk))
        pieces.set(piece.chunk, (await readPiece(archive, piece).catch(leaveOut)) !== undefined);
    return listing.every(({ chunk }) => pieces.get(chunk));
  };
  const isComplete = (): boolean =>
    found.length > 0 && chooseSnapshots(found, time, checked)?.lacksSince === undefined;
  for await (const next of intact(isComplete() ? [] : all.slice(split, split + LATER.searched), read)) {
    if (next.restored === true) break;
    const isUsed = chooseSnapshots([...found, next], time, checked)?.later.includes(next.time) === true;
    if (!isUsed || (await isIntact(next))) found.push(next);
    if (isComplete()) break;
  }
  return chooseSnapshots(found, time, checked);
}

async function* intact(
  refs: readonly SnapshotRef[],
  read: (ref: SnapshotRef) => Promise<Snapshot | undefined>,
): AsyncGenerator<Snapshot, undefined> {
  for (const ref of refs) {
    const snapshot = await read(ref);
    if (snapshot !== undefined) yield snapshot;
  }
}

/** The present files may be the only ones that the target's rows name, so a restore begins with a snapshot. */
export async function snapshotPresent(archive: Archive, work: Work): Promise<void> {
  const { installation, progress, warn, signal } = work;
  if (installation.settings.volumes === undefined) return;
  await using _ = await holdArchive(archive);
  const known = await listSnapshots(archive);
  const ids = await installation.volumes.list(signal).catch((error: unknown) => {
    throw new OperationError(`${messageOf(error)}. To restore only the database, add --skip-volumes`);
  });
  for (const volume of ids) {
    const request = {
      archive,
      volume,
      previous: known.get(volume)?.at(-1),
      now: () => archive.clock.now(),
      progress,
      signal,
    };
    const problem = await takeSnapshot(installation.volumes, request).then(
      (taken) => taken.problem,
      messageOf,
    );
    signal.throwIfAborted();
    if (problem !== undefined)
      warn(`not all present files of the volume ${volume} are in the archive: ${problem}`);
  }
}
