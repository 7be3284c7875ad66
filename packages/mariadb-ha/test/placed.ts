/** The addresses of a test database's members, and each member's view of the others. */
import { join } from 'node:path';
import type { MemberSettings } from '../src/cluster/member-settings.ts';
import { freePort } from '@holdfast/testing/free-port';
import type { Machines } from './machines.ts';

/** How the agents differ from the defaults. */
export interface Differences {
  /** The service has `spreadReads`. */
  readonly spreadsReads?: boolean;
  readonly env?: Readonly<Record<string, string>>;
  /** Extra environment variables for one member. */
  readonly envOf?: (id: string) => Readonly<Record<string, string>>;
  /** An existing folder for a member's data, such as a disk of its own. */
  readonly folderOf?: (id: string) => string;
  /** A module that each agent loads first. */
  readonly variant?: string;
  /** Maps a server's port to the port at which other members reach it. */
  readonly reachedAt?: (port: number) => Promise<number>;
  /** The same mapping for its agent's port. */
  readonly agentReachedAt?: (port: number) => Promise<number>;
  /** Puts each member on the machine with its number. By default all run on this machine. */
  readonly machines?: Machines;
  /** The members form a Galera cluster. */
  readonly isGalera?: true;
  /** Every Galera member accepts writes. */
  readonly isMultiPrimary?: true;
}

export interface Placed {
  readonly id: string;
  readonly number: number;
  readonly host: string;
  /** The server's own port, and the port at which other members reach it. */
  readonly port: number;
  readonly reachedAt: number;
  readonly agentPort: number;
  readonly agentReachedAt: number;
  readonly identity: string;
  readonly group: MemberSettings['group'];
}

/** @param number the member's 1-based number */
export async function placeMember(number: number, folder: string, differences: Differences): Promise<Placed> {
  const id = `db-${number}`;
  const port = await freePort();
  const reachedAt = (await differences.reachedAt?.(port)) ?? port;
  const agentPort = await freePort();
  const agentReachedAt = (await differences.agentReachedAt?.(agentPort)) ?? agentPort;
  const host = differences.machines?.hostOf(number) ?? '127.0.0.1';
  const group = { groupPort: await freePort(), transferPort: await freePort() };
  const identity = join(folder, `${id}.identity`);
  return { id, number, host, port, reachedAt, agentPort, agentReachedAt, identity, group };
}

/** A member cannot see the processes on another machine. */
export function asKnownTo(self: Placed, member: Placed): MemberSettings {
  const { id, host, reachedAt: port, agentReachedAt: agentPort, identity, group } = member;
  return { id, host, port, agentPort, group, ...(host === self.host ? { identity } : {}) };
}
