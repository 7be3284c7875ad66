/** Derives the events of the timeline from two successive statuses, for both platforms. Pure. */
import { NOT_REPLACED_YET, NOT_RESTORED_YET } from '@holdfast/backup/status';
import { firstLine } from '@holdfast/base/text';
import { AWAITS_RESTART } from '@holdfast/mariadb-ha/status';
import { isHoldReason } from '@holdfast/mariadb/tables';
import type { TimelineEvent } from '../history.ts';
import type { InstanceStatus, MemberStatus, ServiceStatus, Status } from '../status.ts';

export type Change = Omit<TimelineEvent, 'at'>;

type Services = readonly ServiceStatus[];

/** What has happened between two statuses. Each platform orders and stores these in its own way. */
export interface StatusChanges {
  readonly scalings: readonly Change[];
  readonly crashes: readonly Change[];
  readonly failedMigrations: readonly Change[];
  readonly serversDown: readonly Change[];
  readonly primaryChanges: readonly Change[];
  readonly maintenance: readonly Change[];
}

/** Compares two statuses, and updates `lastPrimary`. */
export function statusChanges(
  before: Partial<Status>,
  now: Partial<Status>,
  lastPrimary: LastPrimary,
): StatusChanges {
  return {
    scalings: scalings(before.services ?? [], now.services ?? []),
    crashes: crashes(before.services ?? [], now.services ?? []),
    failedMigrations: failedMigrations(before.migrations, now.migrations),
    serversDown: serversDown(before.database, now.database),
    primaryChanges: primaryChanges(lastPrimary, now.database),
    maintenance: maintenanceChanges(before, now),
  };
}

/** A status that has only conditions, or none at all, says nothing about maintenance. */
function maintenanceChanges(before: Partial<Status>, now: Partial<Status>): Change[] {
  const isOn = now.maintenance !== undefined;
  if (
    before.services === undefined ||
    now.services === undefined ||
    isOn === (before.maintenance !== undefined)
  )
    return [];
  return [
    { kind: 'maintenance', part: 'application', text: `maintenance was turned ${isOn ? 'on' : 'off'}` },
  ];
}

/** Reports each service whose desired number of instances has changed. */
function scalings(before: Services, now: Services): Change[] {
  const counts = new Map(before.map(({ name, wanted }) => [name, wanted]));
  return now.flatMap(({ name, wanted }): Change[] => {
    const was = counts.get(name) ?? wanted;
    const text = `scaled from ${was} to ${wanted} ${wanted === 1 ? 'instance' : 'instances'}`;
    return was === wanted ? [] : [{ kind: 'scaling', part: name, text }];
  });
}

/** Reports each instance that has exited without being told to. */
function crashes(before: Services, now: Services): Change[] {
  const known = new Map(before.flatMap(({ instances }) => instances).map((one) => [one.id, one]));
  return now
    .flatMap(({ instances }) => instances)
    .filter((instance) => hasCrashed(known.get(instance.id), instance))
    .map(({ id, problem }) => ({
      kind: 'crash',
      part: id,
      text: problem === undefined ? 'crashed' : `crashed: ${problem}`,
    }));
}

/**
 * A crash after a stable run does not count as a failure, so an instance that stops serving without a drain has crashed
 * too. That does not hold for a worker, which has no address and may exit cleanly.
 */
function hasCrashed(was: InstanceStatus | undefined, now: InstanceStatus): boolean {
  if (was === undefined || was.state === 'dead') return false;
  if (now.failures > was.failures) return true;
  return was.address !== '' && (was.state === 'ready' || was.state === 'unready') && hasExited(was, now);
}

/** The kubelet restarts a container without the instance ever being dead. */
function hasExited(was: InstanceStatus, now: InstanceStatus): boolean {
  if (now.state === 'dead') return now.problem !== undefined;
  return now.state === 'starting' || now.incarnation !== was.incarnation;
}

type Migrations = Status['migrations'] | undefined;

/** Reports each new failure of the migrations or of their contract. */
function failedMigrations(before: Migrations, now: Migrations): Change[] {
  const known = failuresOf(before);
  return failuresOf(now)
    .filter((text) => !known.includes(text))
    .map((text) => ({ kind: 'failed-migration', part: 'migrations', text }));
}

/** A restore holds the migrations on purpose, which is no failure. */
function failuresOf(migrations: Migrations): string[] {
  const { state, problem = 'a migration failed', contract } = migrations ?? {};
  return [...(state === 'held' ? [problem] : []), ...(contract?.state === 'held' ? [contract.reason] : [])]
    .filter((text) => !isHoldReason(text) && ![NOT_RESTORED_YET, NOT_REPLACED_YET].includes(text))
    .map(firstLine);
}

export function primaryOf(database: Status['database'] | undefined): string | undefined {
  return database?.members?.find(({ role }) => role === 'primary')?.id;
}

/** How the text of a switchover ends. */
export const IN_A_SWITCHOVER = ' in a switchover';

/** The last known primary, which is remembered because the status has none during a failover. */
export interface LastPrimary {
  id?: string | undefined;
  /** What the status said then about an earlier failover, which it reports for some minutes. */
  failedOverFrom?: string | undefined;
}

/** Reports a failover or a switchover, and updates `last`. */
function primaryChanges(last: LastPrimary, database: Status['database'] | undefined): Change[] {
  const before = { ...last };
  const now = primaryOf(database);
  if (database === undefined || now === undefined) return [];
  const { failedOverFrom } = database;
  Object.assign(last, { id: now, failedOverFrom });
  if (before.id === undefined || before.id === now) return [];
  const text = `the primary changed from ${before.id} to ${now}`;
  return (failedOverFrom === before.id && before.failedOverFrom !== before.id) ||
    isBroken(before.id, database)
    ? [{ kind: 'failover', part: 'database', text }]
    : [{ kind: 'switchover', part: 'database', text: text + IN_A_SWITCHOVER }];
}

/** An election after an outage of all servers is not recorded as a failover, so the former primary's state counts too. */
function isBroken(server: string, { members = [] }: Status['database']): boolean {
  return members.some(
    (one) => one.id === server && one.state !== 'ready' && one.problem !== undefined && !isPlanned(one, one),
  );
}

/** A server on a machine counts as starting while the same process gets new accounts or settings. */
function isPlanned({ warnings = [], pid }: MemberStatus, now: MemberStatus): boolean {
  const { state, problem = '' } = now;
  const getsSettings = state === 'starting' && problem === '' && pid !== undefined && pid === now.pid;
  return getsSettings || warnings.includes(AWAITS_RESTART) || problem.includes(' is terminating');
}

/** Reports each database server that has stopped serving, unless a rolling restart stopped it or its pod was deleted. */
function serversDown(before: Status['database'] | undefined, now: Status['database'] | undefined): Change[] {
  return (now?.members ?? []).flatMap((member): Change[] => {
    const { id, state, problem } = member;
    const was = before?.members?.find((one) => one.id === id);
    if (was?.state !== 'ready' || state === 'ready' || isPlanned(was, member)) return [];
    const who = was.role === 'primary' ? 'the primary' : 'a replica';
    return [
      {
        kind: 'server-down',
        part: id,
        text: `${who} went down${problem === undefined ? '' : `: ${firstLine(problem)}`}`,
      },
    ];
  });
}

/** Returns the sessions that the instances of each service with handoff report, which no router knows. */
export function handoffSessions(services: Services): Map<string, number> {
  const reported = services.filter(({ copies }) => copies !== undefined);
  return new Map(
    reported.map(({ name, instances }) => [
      name,
      instances.reduce((sum, one) => sum + (one.sessions ?? 0), 0),
    ]),
  );
}
