/**
 * Starts the agents and the proxy of a database with several servers on a machine, and computes their revision hashes.
 */
import { join } from 'node:path';
import { defined, shortDigest } from '@holdfast/base';
import { RuntimeSocket } from '@holdfast/base/haproxy';
import {
  ownBuild,
  ownCompiledCode,
  ownProgram,
  requireProgram,
  SMALL_MALLOC,
} from '@holdfast/base/processes';
import type { DatabaseAccounts } from '@holdfast/mariadb-ha/accounts';
import { addMemberCommands, writeProxyFiles, type MemberSettings } from '@holdfast/mariadb-ha/cluster';
import { restartSettings, settingsText } from '@holdfast/mariadb-ha/settings';
import type { DatabaseSettings, SeveralServers } from '@holdfast/mariadb/options';
import type { ManagedDatabase } from '@holdfast/spec';
import { logFile } from '../instances/machine-instances.ts';
import { DATABASE, DATABASE_PROXY, type ProcessRecord } from '../processes/process-record.ts';
import type { SupervisorDependencies } from '../processes/supervisor-dependencies.ts';
import { leaseFolder, type StateFolder } from '../state/state-folder.ts';

export interface ResolvedMembers {
  readonly topology: SeveralServers;
  readonly memory: number;
  readonly settings?: DatabaseSettings | undefined;
  /** The series of the installed MariaDB, such as 10.11. */
  readonly series: string;
  /** `database.upgradeTo`, if the file sets it. */
  readonly upgradeTo?: string | undefined;
  readonly accounts: DatabaseAccounts;
  readonly members: readonly MemberSettings[];
  readonly writesAlone: boolean;
  readonly staleReads?: true;
  readonly isMultiPrimary: boolean;
  readonly isArchived?: boolean;
  readonly startsFenced?: boolean;
  /** In ms, if the file sets it. */
  readonly failoverTimeout?: number;
  /** `database.verify`, if the file sets it. */
  readonly verify?: string;
  /** The proxy's ports. */
  readonly writePort: number;
  readonly readPort: number;
  readonly primaryPort: number;
}

export const HOST = '127.0.0.1';
/**
 * The prefix of an agent's revision hash, by topology. A server whose record has neither was started without an agent
 * and must be restarted.
 */
const AGENTS = { replication: 'agent', galera: 'galera' } as const;
/**
 * Increase this when an upgrade must restart the proxy, which drops its connections. Agents are restarted by every
 * upgrade.
 */
const PROXY_REVISION = 2;

export async function startAgent(
  parts: SupervisorDependencies,
  member: MemberSettings,
  prepared: ResolvedMembers,
): Promise<void> {
  const { table, state, searchPath } = parts;
  const { id, port, agentPort, group } = member;
  const groupPorts = group && [group.groupPort, group.transferPort];
  const { accounts, memory, members, failoverTimeout } = prepared;
  await table.start(
    {
      id,
      role: 'replica',
      host: HOST,
      port,
      sessionPort: agentPort,
      template: memberRevisionHash(id, prepared),
      ...defined({ groupPorts }),
    },
    {
      program: process.execPath,
      args: [ownProgram, 'agent'],
      // A member's own folder may be deleted or replaced while its agent runs.
      cwd: state.root,
      output: logFile(state.logs, id),
      env: {
        PATH: searchPath,
        ...SMALL_MALLOC,
        NODE_COMPILE_CACHE: ownCompiledCode(state.compiled),
        HOLDFAST_DATABASE_NAME: accounts.database,
        HOLDFAST_DATABASE_MEMORY: String(memory),
        HOLDFAST_ACCOUNTS_FOLDER: join(state.generated, 'database'),
        HOLDFAST_DATA: memberFolder(state, id),
        HOLDFAST_FOLDER: agentFolder(state, id),
        HOLDFAST_DATABASE_PORT: String(port),
        HOLDFAST_PROBE_PORT: String(agentPort),
        HOLDFAST_HOST: HOST,
        HOLDFAST_MEMBER: id,
        HOLDFAST_TOPOLOGY: prepared.topology,
        HOLDFAST_MEMBERS: JSON.stringify(members),
        HOLDFAST_LEASE_FOLDER: leaseFolder(state),
        HOLDFAST_DATABASE_RECORD: state.databaseRecord,
        ...defined({ HOLDFAST_DATABASE_SETTINGS: settingsText(restartSettings(prepared.settings)) }),
        ...defined({ HOLDFAST_DATABASE_VERIFY: prepared.verify, HOLDFAST_UPGRADE_TO: prepared.upgradeTo }),
        ...(prepared.writesAlone ? { HOLDFAST_WITHOUT_REPLICAS: 'write' } : {}),
        ...(prepared.staleReads === true ? { HOLDFAST_STALE_READS: 'on' } : {}),
        ...(prepared.isMultiPrimary ? { HOLDFAST_WRITERS: 'all' } : {}),
        ...(prepared.isArchived === true ? { HOLDFAST_BACKUP: 'on' } : {}),
        ...(prepared.startsFenced === true && { HOLDFAST_SITE: 'on' }),
        ...(failoverTimeout === undefined ? {} : { HOLDFAST_FAILOVER_TIMEOUT: `${failoverTimeout}ms` }),
      },
    },
  );
}

export function serverIds({ topology, instances }: ManagedDatabase): string[] {
  const length = topology === 'single' ? 1 : instances;
  return Array.from({ length }, (_, index) => (index === 0 ? DATABASE : `${DATABASE}-${index + 1}`));
}

/** The first member uses the folder of a single server, so it inherits that data. */
export function memberFolder({ database, databaseMembers }: StateFolder, id: string): string {
  return id === DATABASE ? database : join(databaseMembers, id);
}

/** Returns the folder with a member's socket and option file. */
export function agentFolder({ sockets }: StateFolder, id: string): string {
  return join(sockets, id);
}

export async function startProxy(parts: SupervisorDependencies, prepared: ResolvedMembers): Promise<void> {
  const { table, state, searchPath } = parts;
  const file = await writeProxy(state, prepared);
  await table.start(
    {
      id: DATABASE_PROXY,
      host: HOST,
      port: prepared.writePort,
      sessionPort: prepared.readPort,
      primaryPort: prepared.primaryPort,
      template: memberRevisionHash(DATABASE_PROXY, prepared),
    },
    {
      program: requireProgram('haproxy', searchPath),
      args: ['-db', '-f', file],
      cwd: state.root,
      output: logFile(state.logs, DATABASE_PROXY),
      env: { PATH: searchPath },
    },
  );
}

/** @returns the path of the configuration */
async function writeProxy(state: StateFolder, prepared: ResolvedMembers): Promise<string> {
  const file = join(state.root, 'database-proxy.cfg');
  await writeProxyFiles(file, { ...prepared, host: HOST, addSocket: proxySocket(state) });
  return file;
}

export function proxySocket({ sockets }: StateFolder): string {
  return join(sockets, 'proxy.sock');
}

/**
 * Adds the new members to the running proxy, which keeps its connections.
 * @returns false if the proxy has to be restarted instead
 */
export async function growProxy(
  { table, state }: SupervisorDependencies,
  prepared: ResolvedMembers,
): Promise<boolean> {
  const count = table.isRunning(DATABASE_PROXY)
    ? startedWith(table.get(DATABASE_PROXY), prepared)
    : undefined;
  if (count === undefined) return false;
  const socket = new RuntimeSocket(proxySocket(state));
  for (const member of prepared.members.slice(count)) {
    const commands = addMemberCommands(member, prepared);
    const reply = await socket.ask(commands.join('; ')).catch(() => '');
    if (!reply.includes('New server registered')) return false;
  }
  await writeProxy(state, prepared);
  await table.update(DATABASE_PROXY, { template: memberRevisionHash(DATABASE_PROXY, prepared) });
  return true;
}

/** Returns how many of the members a process was started with, or undefined if it is outdated in any other way. */
export function startedWith(
  record: ProcessRecord | undefined,
  prepared: ResolvedMembers,
): number | undefined {
  const { members } = prepared;
  if (record === undefined) return undefined;
  for (let count = members.length; count > 0; count -= 1)
    if (record.template === memberRevisionHash(record.id, { ...prepared, members: members.slice(0, count) }))
      return count;
  return undefined;
}

/** Returns whether a record is that of an agent or the proxy, rather than of a single server. */
export function isAgentRecord({ template = '' }: ProcessRecord): boolean {
  return Object.values(AGENTS).some((kind) => template.startsWith(kind));
}

/**
 * Returns the revision hash of the settings that an agent or the proxy is started with. A change restarts the process.
 */
export function memberRevisionHash(id: string, prepared: ResolvedMembers): string {
  const { topology, members, memory, writesAlone, failoverTimeout } = prepared;
  // Replicas only have Galera ports until they have finished changing topology, so those ports are not hashed.
  const known = members.map(({ group, ...member }) => ({
    ...member,
    ...(topology === 'galera' ? { group } : {}),
  }));
  const revision =
    id === DATABASE_PROXY
      ? PROXY_REVISION
      : [
          ownBuild().code,
          prepared.series,
          restartSettings(prepared.settings),
          ...(prepared.isArchived === true ? ['archived'] : []),
          ...(prepared.startsFenced === true ? ['fenced'] : []),
          ...(prepared.verify === undefined ? [] : [prepared.verify]),
          ...(prepared.staleReads === true ? ['stale-reads'] : []),
        ];
  const modes = [...(writesAlone ? ['alone'] : []), ...(prepared.isMultiPrimary ? ['multi-primary'] : [])];
  const settings = JSON.stringify([known, memory, ...modes, revision, failoverTimeout]);
  return `${AGENTS[topology]}-${shortDigest(settings)}`;
}
