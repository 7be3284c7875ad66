/** `.holdfast/`, beside the file: where everything is that must outlive the controller. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { shortDigest } from '../../base/digest.ts';
import { stateVersion } from './state-version.ts';

/** The longest path of a Unix socket that every program takes (sun_path holds 108 bytes with its end). */
const SOCKET_PATH_BYTES = 100;

export interface StateFolder {
  readonly root: string;
  readonly lock: string;
  readonly controllerLog: string;
  /** Ports that stay the same over restarts. */
  readonly ports: string;
  /** What is in force, what was asked for by hand. */
  readonly settings: string;
  /** One record for each process that was started and not yet forgotten. */
  readonly processes: string;
  readonly logs: string;
  /** Put there by the user: SECRET/KEY. */
  readonly secrets: string;
  /** Made by Holdfast: passwords and generated values. */
  readonly generated: string;
  readonly routing: string;
  /** The single server, or the first member. */
  readonly database: string;
  /** The other members, a folder each. */
  readonly databaseMembers: string;
  /** Read it by `leaseFolder`. */
  readonly databaseLease: string;
  /** The last stamp that was seen in the data (data-stamp.ts). */
  readonly databaseRecord: string;
  /** What migrations did on a shadow; can be removed at any time. */
  readonly rehearsals: string;
  /** Where services for Node keep compiled code for their next start; can be removed at any time. */
  readonly compiled: string;
  /** Unix sockets: inside the state folder, or in a private short folder where that path would not do. */
  readonly sockets: string;
}

/** Where things are for an application in `appFolder`. Creates nothing. */
export function stateFolder(
  appFolder: string,
  home: { temp: string; uid: number } = defaultHome(),
): StateFolder {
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
    database: join(root, 'database'),
    databaseMembers: join(root, 'database-members'),
    databaseLease: join(root, 'database-lease'),
    databaseRecord: join(root, 'database-record.json'),
    rehearsals: join(root, 'rehearsals'),
    compiled: join(root, 'compiled'),
    sockets: fits ? inside : short,
  };
}

/** Who takes writes of a database with several servers; also of a state folder that is not migrated yet. */
export function leaseFolder(state: StateFolder): string {
  return stateVersion(state.root) === 1 ? formerPlaces(state).lease : state.databaseLease;
}

/** Where state version 1 kept the lease and the other members. */
export function formerPlaces({ database }: StateFolder): { lease: string; members: string } {
  return { lease: join(database, 'lease'), members: join(database, 'members') };
}

/** Names the process of a member's server, by which the other members see that it has ended. */
export function identityFile({ processes }: StateFolder, id: string): string {
  return join(processes, `${id}.identity`);
}

/** Names the application among all of this machine. */
export function scopeOf({ root }: StateFolder): string {
  return shortDigest(root);
}

/** Where the control socket of a running application listens. */
export function controlSocket(state: StateFolder): string {
  return join(state.sockets, 'control.sock');
}

function defaultHome(): { temp: string; uid: number } {
  return { temp: tmpdir(), uid: ownUser() };
}

/** By number: in a container a user need not have a name. */
export function ownUser(): number {
  return process.getuid?.() ?? -1;
}
