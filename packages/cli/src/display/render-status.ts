/** Formats a status, with one aligned line for each component and instance. Pure. */
import { styleText } from 'node:util';
import { notBackedUp } from '@holdfast/backup/status';
import { defined } from '@holdfast/base';
import { counted, duration } from '@holdfast/base/text';
import { replicationState, withAlignedPositions } from '@holdfast/client/database';
import {
  acknowledgedWarnings,
  causeText,
  COMPONENT_NAMES,
  componentsOf,
  describeResult,
  folded,
  instanceState,
  isFault,
  problemsOf,
  problemText,
  readyText,
  withoutAcknowledged,
  type AppStatus,
  type Component,
  type ContractStatus,
  type InstanceStatus,
  type JobResult,
  type JobStatus,
  type MemberStatus,
  type Problem,
  type ServiceStatus,
} from '@holdfast/engine/status';
import { needsOperator } from '@holdfast/mariadb-ha/status';
import { describeUnprotected } from '@holdfast/spec';
import { jobId } from '@holdfast/spec/jobs';

/** Applies a `styleText` format to a text. */
export type Paint = (format: Parameters<typeof styleText>[0], text: string) => string;

/** Returns a `Paint` that colours text only on a terminal, and respects NO_COLOR. */
export function painter(stream: NodeJS.WriteStream): Paint {
  return (format, text) => styleText(format, text, { stream });
}

/** The lines below the summary have all the others. */
const MOST_SYMPTOMS = 3;

/** @param now in ms since the epoch */
export function renderStatus(reported: AppStatus, now: number, paint: Paint): string {
  const status = withoutAcknowledged(reported);
  const problems = problemsOf(status, now);
  // Without a fault, the summary is what the application waits for first.
  const summary = problems.filter((one, index) => isFault(one) || (index === 0 && one.kind === 'wait'));
  return [
    `${paint('bold', status.name)}  ${paintState(status.state, paint)}  ${status.url ?? ''}`,
    ...summary.map((one, index) =>
      paint(one.severity === 'failing' ? 'red' : 'yellow', problemText(one, index, MOST_SYMPTOMS)),
    ),
    ...renderMaintenance(status, now, paint),
    '',
    ...componentsOf(status).flatMap((component) => renderComponent(component, summary, paint)),
    ...renderNoBackup(status, paint),
    ...renderNotify(status, paint),
    ...status.services.flatMap((service) => renderService(service, now, paint)),
    ...renderJobs(status.jobs ?? [], now, paint),
    ...renderRedundancy(status, paint),
    ...renderWaits(status, paint),
    ...renderAcknowledged(reported, paint),
  ].join('\n');
}

function renderComponent(component: Component, summary: readonly Problem[], paint: Paint): string[] {
  const { name, state, problem, detail, members = [], contract } = component;
  const isSaid =
    problem === undefined ||
    summary.some((one, index) => one.part === name && causeText(one, index).includes(problem));
  return [
    part({ name, state, text: detail, ...(!isSaid && { problem }) }, paint),
    ...renderMembers(members, paint),
    ...members.flatMap(({ id, warnings = [] }) =>
      warnings.map((text) => paint('yellow', `    warning: ${id}: ${text}`)),
    ),
    ...(contract === undefined ? [] : [renderContract(contract, paint)]),
  ];
}

function renderMaintenance({ maintenance }: AppStatus, now: number, paint: Paint): string[] {
  if (maintenance === undefined) return [];
  const { since, pending } = maintenance;
  const effect = pending.length === 0 ? 'users get the maintenance page' : pending.join('; ');
  const text = `maintenance is on for ${duration(Math.max(0, now - since))}: ${effect}. To end it: holdfast maintenance off`;
  return [paint('yellow', `  ${text}`)];
}

function renderNotify({ notify: { problem } = {} }: AppStatus, paint: Paint): string[] {
  return problem === undefined
    ? []
    : [part({ name: 'notify', state: 'failing', text: 'see: holdfast notify test', problem }, paint)];
}

function renderAcknowledged(status: AppStatus, paint: Paint): string[] {
  const { length } = acknowledgedWarnings(status);
  return length === 0
    ? []
    : ['', paint('dim', `${counted(length, 'acknowledged warning')}, which --json shows`)];
}

function renderNoBackup(
  { name, database: { topology }, backup, volumesWithoutBackup }: AppStatus,
  paint: Paint,
): string[] {
  const isManaged = topology !== 'none' && topology !== 'external';
  return [
    ...(backup === undefined && isManaged ? [notBackedUp(name)] : []),
    ...(volumesWithoutBackup === undefined ? [] : [describeUnprotected(volumesWithoutBackup, isManaged)]),
  ].map((text) => `${'backup'.padEnd(12)} ${paint('yellow', 'none')}  ${paint('dim', text)}`);
}

function renderRedundancy({ redundancy = [] }: AppStatus, paint: Paint): string[] {
  return redundancy.length === 0
    ? []
    : ['', ...redundancy.map((text) => paint('yellow', `warning: ${text}`))];
}

/** Lists the waits, except those of components whose problem is already shown on their own line. */
function renderWaits({ migrations, waiting }: AppStatus, paint: Paint): string[] {
  const shownAbove: readonly string[] = COMPONENT_NAMES.filter(
    (name) => name !== 'migrations' || migrations.state !== 'running',
  );
  const waits = waiting
    .filter(({ part: about }) => !shownAbove.includes(about))
    .map(({ part: about, reason }) => paint('dim', `  ${about}: ${indent(folded(reason))}`));
  return waits.length === 0 ? [] : ['', 'waits for', ...waits];
}

/** A single member is already covered by the database's own line. */
function renderMembers(members: readonly MemberStatus[], paint: Paint): string[] {
  if (members.length < 2) return [];
  return withAlignedPositions(members).map((member) => {
    const { id, role, state, address = '', problem } = member;
    const text = [role, address, replicationState(member)].filter((words) => words !== '').join(', ');
    return part(
      { name: `  ${id}`, text, state, ...defined({ problem: needsOperator(problem) ? undefined : problem }) },
      paint,
    );
  });
}

function renderContract({ state, files, reason }: ContractStatus, paint: Paint): string {
  const names = files.join(', ');
  if (state === 'held') return part({ name: 'contract', state, text: names, problem: reason }, paint);
  return part({ name: 'contract', state, text: names === '' ? reason : `${names}: ${reason}` }, paint);
}

function renderService(service: ServiceStatus, now: number, paint: Paint): string[] {
  const kind = service.stateful ? `stateful, epoch ${service.epoch ?? 0}` : 'stateless';
  const state = service.ready >= service.wanted ? 'ready' : 'changing';
  const summary =
    service.held === undefined
      ? `${paintState(state, paint)}  ${readyText(service)}, ${kind}`
      : `${paint('yellow', 'held')}  because ${service.held}`;
  const width = Math.max(12, ...service.instances.map(({ id }) => id.length + 2));
  return [
    '',
    `${paint('bold', service.name.padEnd(12))} ${summary}`,
    ...[...renderLoss(service, now), ...renderCopies(service)].map((line) => paint('yellow', line)),
    ...service.instances.map((instance) => renderInstance(instance, { now, paint, width })),
  ];
}

function renderLoss({ lost }: ServiceStatus, now: number): string[] {
  return lost === undefined
    ? []
    : [
        `  sessions were lost ${duration(Math.max(0, now - lost.at))} ago, epoch ${lost.epoch}: ${lost.reason}`,
      ];
}

/** Under load about this many changes are always being replicated, which is not worth a warning. */
const USUAL_PENDING = 100;

/** Returns a warning line when some sessions have no replica. */
function renderCopies({ copies, instances }: ServiceStatus): string[] {
  if (copies === undefined) return [];
  const sessions = instances.reduce((sum, instance) => sum + (instance.sessions ?? 0), 0);
  const isLate = copies.pending > Math.max(USUAL_PENDING, sessions / 10);
  const { alone, incomplete, pending, silent } = copies;
  const facts = [
    alone === 0 ? undefined : `${counted(alone, 'slot')} without a backup owner`,
    incomplete === 0 ? undefined : `${counted(incomplete, 'slot')} being replicated`,
    isLate ? `${pending} changes not yet replicated` : undefined,
    silent.length === 0 ? undefined : `no response from ${silent.join(', ')}`,
  ].filter((fact) => fact !== undefined);
  return facts.length === 0 ? [] : [`  copies: ${facts.join(', ')}`];
}

interface InstanceView {
  readonly now: number;
  readonly paint: Paint;
  /** The width of the name column. */
  readonly width: number;
}

function renderInstance(instance: InstanceStatus, { now, paint, width }: InstanceView): string {
  const facts = [
    instance.address === '' ? undefined : instance.address,
    instance.pid === null ? undefined : `pid ${instance.pid}`,
    instance.node === undefined ? undefined : `on ${instance.node}`,
    `for ${duration(now - instance.since)}`,
    instance.share === undefined ? undefined : `${(instance.share * 100).toFixed(1)} % of users`,
    instance.warm === undefined ? undefined : `warming up, ${Math.round(instance.warm * 100)} % of its share`,
    describeSessions(instance),
    instance.leaveBy === undefined
      ? undefined
      : `stops in ${duration(Math.max(0, instance.leaveBy - now))} at the latest`,
    instance.failures > 0 ? `failed ${instance.failures} in a row` : undefined,
  ].filter((fact) => fact !== undefined);
  const problem =
    instance.problem === undefined ? '' : `\n      ${paint('yellow', indent(folded(instance.problem)))}`;
  return `  ${instance.id.padEnd(width)}${paintState(instanceState(instance), paint)}  ${paint('dim', facts.join(', '))}${problem}`;
}

function describeSessions({ sessions, pinned }: InstanceStatus): string | undefined {
  if (pinned !== undefined) return `${counted(pinned, 'user')} left`;
  return sessions === undefined ? undefined : counted(sessions, 'session');
}

interface Part {
  readonly name: string;
  readonly state: string;
  readonly text: string;
  readonly problem?: string;
}

function part({ name, state, text, problem }: Part, paint: Paint): string {
  const words = problem === undefined ? '' : `\n      ${paint('yellow', indent(problem))}`;
  return `${name.padEnd(12)} ${paintState(state, paint)}  ${paint('dim', text)}${words}`;
}

function indent(text: string): string {
  return text.trimEnd().replaceAll('\n', '\n      ');
}

/** Colours a state: green is healthy, red needs attention, and yellow is in progress. */
export function paintState(state: string, paint: Paint): string {
  if (['ready', 'applied', 'none'].includes(state)) return paint('green', state);
  return paint(['dead', 'failed', 'failing', 'held'].includes(state) ? 'red' : 'yellow', state);
}

/** @param now in ms since the epoch */
function renderJobs(jobs: readonly JobStatus[], now: number, paint: Paint): string[] {
  if (jobs.length === 0) return [];
  const width = Math.max(12, ...jobs.map(({ name }) => name.length + 2));
  const lines = jobs.flatMap((job) => {
    const { name, state, schedule, timeZone, running, last } = job;
    const facts = paint('dim', [`${schedule} (${timeZone})`, ...jobTiming(job, now)].join(', '));
    return [
      `  ${name.padEnd(width)}${paint(state === 'held' ? 'yellow' : 'green', state)}  ${facts}`,
      ...(running?.problem === undefined ? [] : [`      ${paint('yellow', running.problem)}`]),
      ...(last === undefined ? [] : [`      ${renderJobResult(name, last, now, paint)}`]),
    ];
  });
  return ['', paint('bold', 'jobs'), ...lines];
}

function jobTiming({ running, held, next }: JobStatus, now: number): string[] {
  if (running !== undefined) return [`for ${duration(Math.max(0, now - running.startedAt))}`];
  if (held !== undefined) return [`because ${held}`];
  if (next === undefined) return [];
  return [next > now ? `next in ${duration(next - now)}` : 'due now'];
}

function renderJobResult(name: string, last: JobResult, now: number, paint: Paint): string {
  const when = `${duration(Math.max(0, now - last.endedAt))} ago, after ${duration(last.endedAt - last.startedAt)}`;
  const text = `the last run ${describeResult(last)} ${when}`;
  return last.succeeded ? paint('dim', text) : paint('red', `${text}; see: holdfast logs ${jobId(name)}`);
}
