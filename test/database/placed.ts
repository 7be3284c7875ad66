/** Where the members of a test's database are, and what each is told of the others. */
import { join } from 'node:path';
import type { MemberSettings } from '../../src/database/agent/agent-settings.ts';
import { freePort } from '../support/free-port.ts';
import type { Machines } from './machines.ts';

/** How the agents differ from the usual. */
export interface Differences {
  readonly env?: Readonly<Record<string, string>>;
  /** The same, for one member. */
  readonly envOf?: (id: string) => Readonly<Record<string, string>>;
  /** A module that each loads first. */
  readonly variant?: string;
  /** At which port others reach a member's server, if not at its own. */
  readonly reachedAt?: (port: number) => Promise<number>;
  /** The same of its agent. */
  readonly agentReachedAt?: (port: number) => Promise<number>;
  /** Each is on one of these, by its number; otherwise all are on this machine. */
  readonly machines?: Machines;
  /** They form a Galera cluster. */
  readonly isGalera?: true;
}

export interface Placed {
  readonly id: string;
  readonly number: number;
  readonly host: string;
  /** Of the server, and where others reach it. */
  readonly port: number;
  readonly reachedAt: number;
  readonly agentPort: number;
  readonly agentReachedAt: number;
  readonly identity: string;
  readonly group: MemberSettings['group'];
}

/** @param number from 1 on */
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

/** Nobody sees the processes of another machine. */
export function asKnownTo(self: Placed, member: Placed): MemberSettings {
  const { id, host, reachedAt: port, agentReachedAt: agentPort, identity, group } = member;
  return { id, host, port, agentPort, group, ...(host === self.host ? { identity } : {}) };
}
