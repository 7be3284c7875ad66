/**
 * Determines which state folder a process belongs to. Its record is no proof, because records are copied with the
 * folder, so the process itself is inspected. The kernel tracks its working directory and log file when they are moved,
 * and knows when they were deleted.
 */
import { readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { orUndefined } from '@holdfast/base';
import type { StateFolder } from '../state/state-folder.ts';

/**
 * The process belongs to this state folder, to a deleted one at the same path, or to another one, or it cannot be
 * inspected.
 */
export type ProcessOwner = 'here' | 'removed' | 'elsewhere' | 'unknown';

/** A process's working directory, or the folder of its log file. */
export interface UsedFolder {
  readonly path: string;
  /** Whether the folder, or the file in it, has been deleted. */
  readonly isRemoved: boolean;
  /** Set if it is part of this state folder, or is this application's folder, whatever path leads to it. */
  readonly is?: 'state' | 'application';
}

/** Decides ownership from the folders that a process uses, for a state folder at `root`. */
export function ownerByFolders(used: readonly UsedFolder[], root: string, hasRecord: boolean): ProcessOwner {
  if (used.some((folder) => folder.is === 'state')) return 'here';
  const homes = used.flatMap((folder) => homeOf(folder));
  const inApplication = used.some((folder) => folder.is === 'application');
  if (homes.some((home) => home.isRemoved && home.path === root))
    // If the record still exists, only the log was deleted.
    return inApplication && hasRecord ? 'here' : 'removed';
  if (homes.length > 0) return 'elsewhere';
  return inApplication ? 'here' : 'unknown';
}

/** Returns the state folder that contains a folder, if any. */
function homeOf({ path, isRemoved }: UsedFolder): { path: string; isRemoved: boolean }[] {
  const [, home] = /^(.*\/\.holdfast)(?:\/(?:logs|routing|database|database\/data))?$/.exec(path) ?? [];
  return home === undefined ? [] : [{ path: home, isRemoved }];
}

/** Returns the owner of the process `pid`. `hasRecord` says whether this state folder has a record of it. */
export function ownerOfProcess(pid: number, state: StateFolder, hasRecord: boolean): ProcessOwner {
  const own = ownFolders(state);
  const used = [
    ...usedFolder(`/proc/${pid}/cwd`, own, (path) => path),
    ...[1, 2].flatMap((output) => usedFolder(`/proc/${pid}/fd/${output}`, own, dirname)),
  ];
  return ownerByFolders(used, realRoot(state), hasRecord);
}

/** Returns a state folder's path with the symbolic links in its parents resolved, even if it does not exist. */
export function realRoot({ root }: StateFolder): string {
  // The folder may have been deleted, while its parent still exists.
  const exists = (path: string): string | undefined => orUndefined(() => realpathSync(path));
  const above = dirname(root);
  const folder = exists(above) ?? join(exists(dirname(above)) ?? dirname(above), basename(above));
  return join(folder, basename(root));
}

/** The application's own folders, by device and inode. */
type OwnFolders = ReadonlyMap<string, 'state' | 'application'>;

function ownFolders(state: StateFolder): OwnFolders {
  const own = [
    [dirname(state.root), 'application'] as const,
    ...[state.root, state.logs, state.routing, state.database, join(state.database, 'data')].map(
      (path) => [path, 'state'] as const,
    ),
  ];
  return new Map(
    own.flatMap(([path, is]) => {
      const identity = identityOf(path);
      return identity === undefined ? [] : [[identity, is] as const];
    }),
  );
}

function usedFolder(link: string, own: OwnFolders, folderOf: (path: string) => string): UsedFolder[] {
  const target = linkTarget(link);
  if (target === undefined) return [];
  const isRemoved = target.endsWith(REMOVED);
  const path = folderOf(isRemoved ? target.slice(0, -REMOVED.length) : target);
  const is = isRemoved ? undefined : own.get(identityOf(path) ?? '');
  return [{ path, isRemoved, ...(is === undefined ? {} : { is }) }];
}

/** The suffix that the kernel adds to the path of a deleted file (proc(5)). */
const REMOVED = ' (deleted)';

function linkTarget(link: string): string | undefined {
  // The process has just exited, or has gained privileges that hide it.
  return orUndefined(() => readlinkSync(link));
}

function identityOf(path: string): string | undefined {
  // No process uses a folder that does not exist.
  const stats = orUndefined(() => statSync(path, { bigint: true }));
  return stats && `${stats.dev}:${stats.ino}`;
}
