/**
 * Whose a process is. A record of it is copied along with the folder, and so is no proof: the process itself says it.
 * The kernel follows the folder in which it stands, and the log that it writes to, wherever they are moved, and
 * knows when they were removed.
 */
import { readlinkSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { StateFolder } from './state-folder.ts';

/** Of this state folder, of one that lay in its place and was removed, of another one, or not to be seen. */
export type Whose = 'here' | 'removed' | 'elsewhere' | 'unknown';

/** A folder that a process uses: where it stands, or where its output goes. */
export interface UsedFolder {
  readonly path: string;
  /** It, or the file in it that is used, has been removed. */
  readonly isRemoved: boolean;
  /** It is this very folder, whatever path leads to it: one of the state folder, or the application's. */
  readonly is?: 'state' | 'application';
}

/** What follows from the folders that a process uses, for a state folder at `root`. */
export function whoseBy(used: readonly UsedFolder[], root: string, hasRecord: boolean): Whose {
  if (used.some((folder) => folder.is === 'state')) return 'here';
  const homes = used.flatMap((folder) => homeOf(folder));
  const inApplication = used.some((folder) => folder.is === 'application');
  if (homes.some((home) => home.isRemoved && home.path === root))
    // Somebody who removes a log alone does not remove the record.
    return inApplication && hasRecord ? 'here' : 'removed';
  if (homes.length > 0) return 'elsewhere';
  return inApplication ? 'here' : 'unknown';
}

/** The state folder that a folder is part of, if it is part of one. */
function homeOf({ path, isRemoved }: UsedFolder): { path: string; isRemoved: boolean }[] {
  const [, home] = /^(.*\/\.holdfast)(?:\/(?:logs|routing|database|database\/data))?$/.exec(path) ?? [];
  return home === undefined ? [] : [{ path: home, isRemoved }];
}

/** Whose the process `pid` is. `hasRecord`: the state folder has a record of it. */
export function whoseProcess(pid: number, state: StateFolder, hasRecord: boolean): Whose {
  const own = ownFolders(state);
  const used = [
    ...usedFolder(`/proc/${pid}/cwd`, own, (path) => path),
    ...[1, 2].flatMap((output) => usedFolder(`/proc/${pid}/fd/${output}`, own, dirname)),
  ];
  return whoseBy(used, realRoot(state), hasRecord);
}

/** The path of a state folder without symbolic links on the way, also when it is not there. */
export function realRoot({ root }: StateFolder): string {
  const exists = (path: string): string | undefined => {
    try {
      return realpathSync(path);
    } catch {
      // Removed: what is above it may still be there.
      return undefined;
    }
  };
  const above = dirname(root);
  const folder = exists(above) ?? join(exists(dirname(above)) ?? dirname(above), basename(above));
  return join(folder, basename(root));
}

/** By their identity. */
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

/** What the kernel adds to the path of a file that is gone (proc(5)). */
const REMOVED = ' (deleted)';

function linkTarget(link: string): string | undefined {
  try {
    return readlinkSync(link);
  } catch {
    // It has just ended, or was given rights of its own, which hides it.
    return undefined;
  }
}

function identityOf(path: string): string | undefined {
  try {
    const { dev, ino } = statSync(path, { bigint: true });
    return `${dev}:${ino}`;
  } catch {
    // Not there, so no process uses it.
    return undefined;
  }
}
