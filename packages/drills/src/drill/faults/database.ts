/** The database faults. Each platform only supplies a way to reach a server's processes. */
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '@holdfast/base';
import { ownProgram } from '@holdfast/base/processes';
import { counted } from '@holdfast/base/text';
import type { Target } from '@holdfast/client';
import type { MemberStatus, Status } from '@holdfast/engine/status';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import type { DrillName } from '../drills.ts';
import { killMigrator, type KilledMigrator } from '../killed-migrator.ts';
import { FAULT_SECONDS, freeze, fullDisk, type TemporaryFault } from './temporary-faults.ts';
import { DrillNotApplicable, untilWritten, type ActiveDrill, type Fault } from './fault.ts';

const DATABASE_DRILLS = [
  'kill-database',
  'switchover',
  'kill-primary',
  'freeze-primary',
  'kill-servers',
  'fill-disk',
] as const;
type DatabaseDrill = (typeof DATABASE_DRILLS)[number];

export function isDatabaseDrill(name: DrillName): name is DatabaseDrill {
  return DATABASE_DRILLS.some((one) => one === name);
}

/** Both functions resolve with undefined on success, and otherwise with a description of the problem. */
export interface ServerProcesses {
  readonly kill: (server: MemberStatus) => Promise<string | undefined>;
  readonly suffer: (server: MemberStatus, fault: TemporaryFault) => Promise<string | undefined>;
}

/** @throws DrillNotApplicable when the database has another topology */
export async function databaseFault(
  name: DatabaseDrill,
  { kill, suffer }: ServerProcesses,
  drilled: ActiveDrill,
): Promise<Fault> {
  const { status, lease } = drilled;
  requireTopology(name, status, name === 'kill-database' ? ['single'] : ['replication', 'galera']);
  const { members = [] } = status.database;
  const primary = primaryOf(status);
  if (primary === undefined) throw new DrillNotApplicable('there is no primary');
  if (name === 'switchover') return switchover(primary.id, drilled);
  if (name === 'freeze-primary') return freezePrimary((fault) => suffer(primary, fault), primary.id, drilled);
  if (name === 'fill-disk') {
    const { standby } = await lease();
    const copy = members.find(({ id }) => id === standby?.id);
    if (copy === undefined) throw new DrillNotApplicable('no server is the standby');
    return {
      act: async () =>
        (await untilWritten([suffer(copy, fullDisk)], drilled)) ??
        (isDeepStrictEqual((await lease()).standby, standby)
          ? `${copy.id} is still the standby, so its disk was not full`
          : undefined),
    };
  }
  return killServers(name === 'kill-servers' ? members : [primary], kill, drilled);
}

function switchover(former: string, drilled: ActiveDrill): Fault {
  const switched = (): Promise<string | undefined> => drilled.switchover().then(() => undefined, messageOf);
  return {
    // It is no fault, so the status need not name it.
    victims: [],
    act: () => untilWritten([switched()], drilled),
    isNoticed: (now) => primaryOf(now)?.id !== former,
  };
}

function killServers(
  victims: readonly MemberStatus[],
  kill: ServerProcesses['kill'],
  drilled: ActiveDrill,
): Fault {
  const killed = new Set<number | undefined>(victims.flatMap(({ pid }) => pid ?? []));
  const former = primaryOf(drilled.status)?.id;
  let isReplaced = false;
  return {
    async act() {
      const problem = await untilWritten(victims.map(kill), drilled);
      isReplaced = hasSeveralServers(drilled.status.database) && (await drilled.lease()).primary !== former;
      return problem;
    },
    // On a cluster the status has no pids, and lags behind the lease.
    isNoticed: (now) =>
      (now.database.members ?? []).every(({ pid }) => !killed.has(pid)) &&
      !(isReplaced && primaryOf(now)?.id === former),
  };
}

/** The standby gets this many seconds beyond the failover timeout to take over. */
const TAKEOVER_SECONDS = 3;

/** The freeze outlasts the failover timeout, unless that grows in the meantime because the host is overloaded. */
function freezePrimary(
  suffer: (fault: TemporaryFault) => Promise<string | undefined>,
  id: string,
  drilled: ActiveDrill,
): Fault {
  const found = { moved: [] as string[], lost: [] };
  return {
    async act() {
      const timeout = ((await drilled.lease()).timeouts?.current ?? 0) / 1_000;
      const frozenFor = Math.max(FAULT_SECONDS, Math.ceil(timeout) + TAKEOVER_SECONDS);
      const problem = await untilWritten([suffer(freeze(frozenFor))], drilled);
      const { primary, timeouts } = await drilled.lease();
      if (problem !== undefined || primary !== id) return problem;
      const seconds = (timeouts?.current ?? 0) / 1_000;
      if (seconds < frozenFor)
        return `no server took over from ${id}, although the failover timeout is ${seconds} s`;
      found.moved.push(`${id} stays the primary, because the failover timeout is ${seconds} s`);
      return undefined;
    },
    isNoticed: (now) => found.moved.length > 0 || primaryOf(now)?.id !== id,
    found,
  };
}

/** @throws DrillNotApplicable */
export function migratorFault({ status, database }: ActiveDrill): Fault {
  requireTopology('kill-migrator', status, ['single', 'replication', 'galera']);
  if (database === undefined) throw new DrillNotApplicable('the application has no database');
  const found = { moved: [] as string[], lost: [] as string[] };
  return {
    act: async () => {
      const { kills, statements, wrong } = await database.killMigrator();
      found.moved.push(
        `the migrator was killed ${counted(kills, 'time')} in ${counted(statements, 'statement')}`,
      );
      found.lost.push(...wrong);
      return kills === 0 && wrong.length === 0
        ? 'the migrator was done before it could be killed'
        : undefined;
    },
    found,
  };
}

/** @param url the database's URL, as this process reaches it */
export function killOwnMigrator(
  url: string,
  { env, interrupted }: Pick<Target, 'env' | 'interrupted'>,
): Promise<KilledMigrator> {
  return killMigrator({ url, program: ownProgram, searchPath: env['PATH'] ?? '', signal: interrupted });
}

function primaryOf({ database }: Status): MemberStatus | undefined {
  return database.members?.find(({ role }) => role === 'primary');
}

/** @throws DrillNotApplicable */
export function requireTopology(drill: string, { database }: Status, supported: readonly string[]): void {
  if (supported.includes(database.topology)) return;
  throw new DrillNotApplicable(
    `${drill} needs a database with \`topology: ${supported.join('` or `')}\`; it is ${database.topology}`,
  );
}
