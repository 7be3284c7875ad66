/** Lists what is wrong with an application, for `status`, `deploy`, the App's conditions, the dashboard and drills. Pure. */
import { counted, duration, firstLine } from '@holdfast/base/text';
import { fullVolume } from '@holdfast/mariadb-ha/status';
import { blocksApplication } from '@holdfast/mariadb/tables';
import { hasExpiryWarning } from '@holdfast/router/certificates';
import { jobId } from '@holdfast/spec/jobs';
import { isFailedState } from '../../platform/components.ts';
import type { JobStatus } from '../../platform/job-status.ts';
import { LEDGER_RECONNECTS } from '../../platform/primary-gap.ts';
import type {
  InstanceStatus,
  MemberStatus,
  ServiceStatus,
  UnresponsiveProcess,
} from '../../platform/status.ts';
import { comparisonCondition } from '../comparison-condition.ts';
import type { AppStatus } from '../control.ts';
import { withNextStep } from './next-step.ts';
import { affectsReadiness, orderProblems, type Kind, type Problem, type Symptom } from './order-problems.ts';
import { stateText } from './problem-text.ts';
import { isStanding, withoutAcknowledged } from './standing-warnings.ts';

/**
 * Returns the problems with the cause first.
 * @param now in ms since the epoch; without it, no text depends on the time
 */
export function problemsOf(reported: AppStatus, now?: number): Problem[] {
  const status = withoutAcknowledged(reported);
  const found = withStall(status, [
    ...(status.silentNodes ?? []).flatMap(ofNode),
    ...(['database', 'router', 'ledger'] as const).flatMap((name) => ofComponent(name, status)),
    ...(status.database.members ?? []).flatMap((member) => ofMember(member, status.database)),
    ...(status.unresponsive ?? []).flatMap(ofUnresponsive),
    ...ofWaitingWrites(status),
    ...ofFailover(status.database),
    ...ofComparison(status.database),
    ...ofRefusedPods(status),
    ...ofMigrations(status),
    ...status.services.flatMap((service) => ofService(service, now)),
    ...(status.jobs ?? []).flatMap(ofJob),
    ...ofBackup(status),
    ...warning('volumes', status.volumeProblem, 'status'),
    ...ofMaintenance(status),
    ...warning('notify', status.notify?.problem, 'notify test'),
    ...(status.redundancy ?? []).flatMap((text) => warning(status.name, text, 'status')),
  ]);
  const waits = ofWaits(status, found.filter(affectsReadiness));
  const all = [...found.map((one) => withFullVolume(one, status.database)), ...waits];
  return orderProblems(all.map((one) => withNextStep(one, status)));
}

/** A server on a full volume fails in many ways, most of which do not name the volume. */
function withFullVolume(symptom: Symptom, { members = [] }: AppStatus['database']): Symptom {
  const { kind, part, reason } = symptom;
  const [cause] = members
    .filter(({ id }) => kind === 'database-down' || (kind === 'database-server' && id === part))
    .flatMap(({ id, warnings }) => fullVolume(id, warnings) ?? []);
  return cause === undefined ? symptom : { ...symptom, reason: `${cause}\n${reason}` };
}

/** Returns the service of an instance. Any other part is its own scope. */
export function scopeOf(part: string, { services }: AppStatus): string {
  return services.find(({ instances }) => instances.some(({ id }) => id === part))?.name ?? part;
}

/** Returns one symptom, or none if `reason` is empty, so that callers can pass an optional error as it is. */
function problem(
  kind: Kind,
  part: string,
  reason: string | undefined,
  more: Partial<Symptom> = {},
): Symptom[] {
  if (reason === undefined || reason === '') return [];
  return [{ kind, severity: 'failing', part, scope: part, reason, command: `logs ${part}`, ...more }];
}

function warning(part: string, reason = '', command = `logs ${part}`): Symptom[] {
  // The server itself is well, but the requests that wait for the lock hang.
  if (blocksApplication(reason))
    return problem('lock', part, reason, { scope: 'database', command: 'database top' });
  return problem(kindOfWarning(part, reason), part, reason, { severity: 'warning', command });
}

/** Agents and routers report their warnings as text. */
function kindOfWarning(part: string, reason: string): Kind {
  if (isStanding(reason)) return 'standing';
  if (/\bvolume is \d+ % full/.test(reason)) return 'disk';
  return part === 'router' && hasExpiryWarning(reason) ? 'certificate' : 'warning';
}

function ofMaintenance({ name, maintenance }: AppStatus): Symptom[] {
  const reason = maintenance && 'maintenance is on, so users get its page, and workers and jobs are held';
  return problem('maintenance', name, reason, { severity: 'warning', command: 'maintenance off' });
}

/** The primary is ready and serves reads, but each commit waits for a replica's acknowledgement. */
function ofWaitingWrites(status: AppStatus): Symptom[] {
  const { topology, state, commitsAlone, members = [] } = status.database;
  const replicas = members.filter(({ role }) => role !== 'primary');
  // One that only starts, as after a planned restart, is about to acknowledge.
  const isGone = (one: MemberStatus): boolean =>
    one.state !== 'ready' && (one.state !== 'starting' || one.problem !== undefined);
  const isStuck = replicas.length > 0 && replicas.every(isGone);
  if (topology !== 'replication' || state !== 'ready' || commitsAlone === true || !isStuck) return [];
  if (isExpected('database', status)) return [];
  const effect = 'Writes wait, so requests that change anything hang. Reads work.';
  return problem('database-down', 'database', 'no replica can acknowledge a write', { effect });
}

function ofFailover({ failedOverFrom: from, members = [] }: AppStatus['database']): Symptom[] {
  const to = members.find(({ id, role }) => role === 'primary' && id !== from)?.id ?? 'another server';
  const reason = from && `the primary ${from} failed, and ${to} has taken over`;
  return problem('failover', 'database', reason, { severity: 'warning', command: 'database status' });
}

/** The `Stalled` condition may repeat the problem of the database, a refused pod or a migration, with advice added. */
function withStall({ name, problem: stall }: AppStatus, found: readonly Symptom[]): Symptom[] {
  const without = (part: string): string =>
    stall?.replace(`${part}: `, (prefix, at) => (at === 0 ? '' : prefix)) ?? '';
  const repeated = found.find(
    ({ kind, part, reason }) =>
      ['database-down', 'refused-pod', 'migration'].includes(kind) &&
      without(part).startsWith(firstLine(reason)),
  );
  return repeated === undefined || stall === undefined
    ? [...found, ...problem('release', name, stall, { command: 'status' })]
    : found.map((one) => (one === repeated ? { ...one, reason: without(one.part) } : one));
}

/** A process that hangs writes nothing to its own log. */
function ofUnresponsive({ part, component, reason }: UnresponsiveProcess): Symptom[] {
  return problem('hang', part, reason, { scope: component, command: 'status --watch' });
}

function ofNode(name: string): Symptom[] {
  return problem('node', `node ${name}`, 'it does not answer', { severity: 'warning', command: 'status' });
}

const EFFECTS = {
  database: 'The database is down, so requests that need it fail.',
  router: 'No router is ready, so no request is served.',
  ledger: 'The ledger is down, so requests that need it wait or fail.',
} as const;

function ofComponent(name: keyof typeof EFFECTS, status: AppStatus): Symptom[] {
  const { state, problem: text } = status[name] ?? { state: 'none' };
  if (state === 'ready' || state === 'none') return warning(name, text);
  const kind = `${name}-down` as const;
  if (state === 'unknown') return problem(kind, name, text, { severity: 'warning' });
  const reason = text ?? stateText(state);
  const isPaused = status.database.switchingTo !== undefined || text === LEDGER_RECONNECTS;
  if (name !== 'router' && isPaused && !isFailedState(state))
    return problem(kind, name, reason, { severity: 'waiting' });
  if (isFailedState(state) || !isExpected(name, status))
    return problem(kind, name, reason, { effect: EFFECTS[name] });
  // Everything else waits for a new database, whereas a new router or ledger is only one wait among others.
  return name === 'database' ? problem(kind, name, reason, { severity: 'waiting' }) : [];
}

/** It is no outage when nothing has served yet, or when the primary serves during a change of the topology. */
function isExpected(name: keyof typeof EFFECTS, { services, database }: AppStatus): boolean {
  const members = name === 'database' ? (database.members ?? []) : [];
  if (
    database.state === 'starting' &&
    members.some(({ role, state }) => role === 'primary' && state === 'ready')
  )
    return true;
  return (
    members.every((member) => member.problem === undefined) &&
    services.every(({ instances }) => instances.every(({ state, failed }) => state === 'starting' && !failed))
  );
}

function ofMember(member: MemberStatus, database: AppStatus['database']): Symptom[] {
  const { id, role, state, problem: reason, warnings = [] } = member;
  const command = 'database status';
  const notes = warnings.flatMap((text) => warning(id, text, command));
  if (state === 'ready')
    return reason === database.problem ? notes : [...warning(id, reason, command), ...notes];
  // The database's own entry already describes its primary.
  if (role === 'primary' && state === database.state) return notes;
  const severity = isFailedState(state) ? 'failing' : 'warning';
  const text = (reason === database.problem ? undefined : reason) ?? stateText(state);
  return [...problem('database-server', id, text, { severity, scope: 'database', command }), ...notes];
}

function ofComparison({ comparison }: AppStatus['database']): Symptom[] {
  if (comparison === undefined) return [];
  const { reason, message } = comparisonCondition(comparison);
  if (reason === 'Differs')
    return problem('divergence', 'database', message, { command: 'database verify --repair' });
  if (reason === 'Repairing') return warning('database', message, 'database status');
  return reason === 'Failed' ? warning('database', message, 'database verify') : [];
}

function ofRefusedPods({ refusedPods = [], waiting }: AppStatus): Symptom[] {
  return refusedPods.flatMap(({ part, reason }) =>
    waiting.some((one) => one.part === part)
      ? problem('refused-pod', part, reason, { command: 'status' })
      : warning(part, reason, 'status'),
  );
}

function ofMigrations({ migrations: { state, problem: reason, contract } }: AppStatus): Symptom[] {
  const command = 'migrate status';
  // In any other state, their problem is reported as what they wait for.
  return [
    ...(state === 'held' ? problem('migration', 'migrations', reason ?? 'are held back', { command }) : []),
    ...(contract?.state === 'held' ? problem('contract', 'contract', contract.reason, { command }) : []),
  ];
}

function ofBackup({ backup }: AppStatus): Symptom[] {
  if (backup === undefined) return [];
  const { state, problem: reason, gap, omitted = [] } = backup;
  const hasOwnCause = reason?.includes('no primary') !== true;
  return [
    ...(isFailedState(state)
      ? problem('backup', 'backup', reason ?? state, { hasOwnCause })
      : warning('backup', reason)),
    ...warning('backup', gap && `the archive has a gap ${gap}`, 'backup list'),
    ...omitted.flatMap((text) => warning('backup', text, 'backup status')),
  ];
}

function ofService(service: ServiceStatus, now: number | undefined): Symptom[] {
  const { name, instances, lost, copies } = service;
  const ago = (at: number): string => (now === undefined ? '' : ` ${duration(Math.max(0, now - at))} ago`);
  const alone = copies?.alone ?? 0;
  return [
    ...instances.flatMap((instance) => ofInstance(instance, service)),
    ...warning(name, lost && `sessions were lost${ago(lost.at)}: ${lost.reason}`, 'logs controller'),
    ...(alone === 0 ? [] : warning(name, `${counted(alone, 'slot')} without a backup owner`, 'status')),
  ];
}

/** No outage of another component explains these failures of a pod. */
const OWN_CAUSE =
  /ErrImage|ImagePull|InvalidImageName|ContainerConfigError|cannot be scheduled|more memory than/;

function ofInstance(instance: InstanceStatus, { name, ready, wanted }: ServiceStatus): Symptom[] {
  const { id, state, address, problem: text } = instance;
  const severity = severityOf(instance);
  if (severity === undefined) return state === 'starting' || state === 'stopping' ? [] : warning(id, text);
  const reason = text === undefined ? stateText(state) : `${state}: ${text}`;
  const about = { scope: name, hasOwnCause: OWN_CAUSE.test(firstLine(reason)) };
  // A worker has no address, and no user waits for its response.
  return ready === 0 && wanted > 0 && address !== ''
    ? problem('service-down', id, reason, { ...about, effect: `No instance of ${name} is ready.` })
    : problem('instance', id, reason, { ...about, severity });
}

function severityOf({
  state,
  failed,
  failures,
  problem: text,
}: InstanceStatus): Symptom['severity'] | undefined {
  if (state === 'ready') return undefined;
  if (failed) return 'failing';
  // An instance that was told to stop is dead for a moment too, but has no problem.
  if (state === 'dead') return text === undefined ? undefined : 'failing';
  return state === 'unready' || (state === 'starting' && failures > 0) ? 'warning' : undefined;
}

function ofJob({ name, last, running }: JobStatus): Symptom[] {
  const failure = last?.succeeded === false ? `its last run failed: ${last.outcome}` : undefined;
  return problem('job', name, running?.problem ?? failure, {
    severity: 'warning',
    command: `logs ${jobId(name)}`,
  });
}

/** The waits keep the order of the plan's phases, in which each depends on those before it. */
function ofWaits(status: AppStatus, found: readonly Symptom[]): Symptom[] {
  return status.waiting.flatMap(({ part, reason }) => {
    const isSaid = (one: Symptom): boolean =>
      (one.part === part || one.kind === 'release') &&
      (one.kind === 'refused-pod' || one.reason.includes(reason));
    if (found.some(isSaid)) return [];
    // A client adds these two when it has only the last reported status.
    if (['controller', 'cluster'].includes(part) && status.services.every(({ name }) => name !== part))
      return problem('stale-status', part, reason, { command: 'doctor' });
    const about = { scope: scopeOf(part, status), hasOwnCause: OWN_CAUSE.test(firstLine(reason)) };
    return problem('wait', part, reason, { ...about, severity: 'waiting', command: 'status --watch' });
  });
}
