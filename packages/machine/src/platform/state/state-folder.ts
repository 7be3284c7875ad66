/**
 * The layout of `.holdfast/`, the folder next to `holdfast.yaml` that holds everything that must outlive the
 * controller.
 */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { shortDigest } from '@holdfast/base';
import { requireLinux } from '../require-linux.ts';
import { stateVersion } from './state-version.ts';

/** The longest Unix socket path that every program accepts. `sun_path` holds 108 bytes including the terminator. */
const SOCKET_PATH_BYTES = 100;

export interface StateFolder {
  readonly root: string;
  readonly lock: string;
  readonly controllerLog: string;
  /** The ports that stay the same across restarts. */
  readonly ports: string;
  /** The active application and the manual overrides. */
  readonly settings: string;
  /** One record for each process that was started and has not been cleaned up. */
  readonly processes: string;
  readonly logs: string;
  /** The user's secrets, as SECRET/KEY. */
  readonly secrets: string;
  /** The passwords and values that Holdfast generates. */
  readonly generated: string;
  readonly routing: string;
  /** The services' volumes. Use `volumeFolder`. */
  readonly volumes: string;
  /** The copies of the services' `files`, in one folder for each distinct set. */
  readonly files: string;
  /** The folder of the single server or of the first member. */
  readonly database: string;
  /** One folder for each of the other members. */
  readonly databaseMembers: string;
  /** Use `leaseFolder` to read the lease, because older state versions keep it elsewhere. */
  readonly databaseLease: string;
  /** The last stamp that was seen in the data (data-stamp.ts). */
  readonly databaseRecord: string;
  /** It exists while a new database waits for `database.initialData`. */
  readonly initialDataHold: string;
  /** It exists if the last `up` had `--recreate`. */
  readonly recreateRequest: string;
  /** Cached results of migration dry runs. It can be deleted at any time. */
  readonly rehearsals: string;
  /** The compile cache of Node.js services. It can be deleted at any time. */
  readonly compiled: string;
  /** The folder for Unix sockets. It is inside the state folder, or a short private folder if that path is unusable. */
  readonly sockets: string;
}

/**
 * Returns the paths for an application in `appFolder`. It creates nothing.
 * @throws UserError except on Linux. Every command for a machine begins here, so none gets further.
 */
export function stateFolder(
  appFolder: string,
  home: { temp: string; uid: number } = defaultHome(),
): StateFolder {
  requireLinux();
  const root = join(appFolder, '.holdfast');
  const inside = join(root, 'run');
  const short = join(home.temp, `holdfast-${home.uid}-${shortDigest(root)}`);
  // HAProxy expands variables in a socket's path, however they are escaped.
  const fits =
    Buffer.byteLength(join(inside, 'longest-name.sock')) <= SOCKET_PATH_BYTES && !inside.includes('$');
  return {
    root,
    lock: join(root, 'lock'),
    controllerLog: join(root, 'logs', 'controller.log'),
    ports: join(root, 'ports.json'),
    settings: join(root, 'settings.json'),
    processes: join(root, 'processes'),
    logs: join(root, 'logs'),
    secrets: join(root, 'secrets'),
    generated: join(root, 'generated'),
    routing: join(root, 'routing'),
    volumes: join(root, 'volumes'),
    files: join(root, 'files'),
    database: join(root, 'database'),
    databaseMembers: join(root, 'database-members'),
    databaseLease: join(root, 'database-lease'),
    databaseRecord: join(root, 'database-record.json'),
    initialDataHold: join(root, 'awaits-initial-data'),
    recreateRequest: join(root, 'recreate-request'),
    rehearsals: join(root, 'rehearsals'),
    compiled: join(root, 'compiled'),
    sockets: fits ? inside : short,
  };
}

/** Returns the folder of the database lease, including in a state folder that has not been migrated yet. */
export function leaseFolder(state: StateFolder): string {
  return stateVersion(state.root) === 1 ? formerPlaces(state).lease : state.databaseLease;
}

/** Returns where state version 1 kept the lease and the other members. */
export function formerPlaces({ database }: StateFolder): { lease: string; members: string } {
  return { lease: join(database, 'lease'), members: join(database, 'members') };
}

/** Returns the file that identifies a member's server process, which lets the other members see that it has exited. */
export function identityFile({ processes }: StateFolder, id: string): string {
  return join(processes, `${id}.identity`);
}

/** Returns an id for the application that is unique on this machine. */
export function scopeOf({ root }: StateFolder): string {
  return shortDigest(root);
}

export function controlSocket(state: StateFolder): string {
  return join(state.sockets, 'control.sock');
}

/** Returns the path of the router's runtime socket. */
export function routerSocket(state: StateFolder): string {
  return join(state.sockets, 'router.sock');
}

function defaultHome(): { temp: string; uid: number } {
  return { temp: tmpdir(), uid: ownUser() };
}

/** Returns the numeric user id, because a user in a container may have no name. */
export function ownUser(): number {
  return process.getuid?.() ?? -1;
}

/** Returns the folder of a shared volume, or with `ordinal` that of one instance's own volume. */
export function volumeFolder({ volumes }: StateFolder, name: string, ordinal?: number): string {
  return join(volumes, ordinal === undefined ? name : `${name}.${ordinal}`);
}
