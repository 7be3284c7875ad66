/** Events of the controller on a machine, for the terminal and the controller's log. */
import { hostAndPort } from '@holdfast/base/network';
import type { InstanceObservation, Observation } from '@holdfast/engine/platform';
import {
  COMPONENT_NAMES,
  describeResult,
  newResults,
  type UnresponsiveProcess,
} from '@holdfast/engine/status';
import { reportChanges } from '@holdfast/router/plan';
import { jobId } from '@holdfast/spec/jobs';

export interface ControllerEvent {
  /** The time in ms since the epoch. */
  readonly at: number;
  /** An instance, a service, a component, or `application`. */
  readonly part: string;
  readonly kind: 'step' | 'state' | 'problem';
  readonly text: string;
}

/** Returns the state changes between two observations. Pure. */
export function changesBetween(before: Observation | undefined, after: Observation): ControllerEvent[] {
  const state = (part: string, kind: ControllerEvent['kind'], text: string): ControllerEvent => ({
    at: after.now,
    part,
    kind,
    text,
  });
  const parts = COMPONENT_NAMES.flatMap((part) => {
    const now = after[part];
    if (now === undefined || now.state === before?.[part]?.state) return [];
    const { state: is, problem } = now;
    const proxy = part === 'database' ? lostProxyOf(before, after) : undefined;
    return [
      state(
        proxy ?? part,
        problem === undefined ? 'state' : 'problem',
        problem === undefined ? is : `${is}: ${problem}`,
      ),
    ];
  });
  const known = new Map(before?.instances.map((instance) => [instance.id, instance]));
  const instances = after.instances.flatMap((instance) => {
    const was = known.get(instance.id);
    if (was?.state === instance.state && was.incarnation === instance.incarnation) return [];
    if (instance.state !== 'dead') return [state(instance.id, 'state', instanceText(instance))];
    return instance.problem === undefined
      ? [state(instance.id, 'state', 'stopped')]
      : [state(instance.id, 'problem', instanceText(instance))];
  });
  const jobs = newResults((before ?? after).jobs, after.jobs).map(({ name, last }) =>
    state(jobId(name), last.succeeded ? 'state' : 'problem', describeResult(last)),
  );
  const primary = primaryIn(after);
  const isNew =
    primary !== undefined && primary !== primaryIn(before) && (after.database.members?.length ?? 0) > 1;
  return [
    ...parts,
    ...silences(before, after).map(({ part, reason }) => state(part, 'problem', reason)),
    ...serverChanges(before, after).map(({ part, kind, text }) => state(part, kind, text)),
    ...(isNew ? [state('database', 'state', `the primary is ${primary}`)] : []),
    ...instances,
    ...reportChanges(before?.router.report, after.router.report).map(({ part, text, isProblem }) =>
      state(part, isProblem ? 'problem' : 'state', text),
    ),
    ...jobs,
  ];
}

function silences(before: Observation | undefined, after: Observation): UnresponsiveProcess[] {
  const isKnown = ({ part, reason }: UnresponsiveProcess): boolean =>
    before?.unresponsive?.some((one) => one.part === part && one.reason === reason) === true;
  return (after.unresponsive ?? []).filter((one) => !isKnown(one));
}

/** The database's own entry describes a single server. A server's first start is not worth a line. */
function serverChanges(before: Observation | undefined, after: Observation): Omit<ControllerEvent, 'at'>[] {
  const { members = [] } = after.database;
  const known = new Map(before?.database.members?.map((member) => [member.id, member]));
  return (members.length > 1 ? members : []).flatMap(({ id, state, problem }) => {
    const was = known.get(id);
    if (was === undefined) return [];
    const isNews = was.state === 'ready' ? state !== 'ready' : state === 'ready' && was.problem !== undefined;
    if (!isNews) return [];
    const text = `server ${id} is ${state}${problem === undefined ? '' : `: ${problem}`}`;
    return [{ part: 'database', kind: problem === undefined ? 'state' : 'problem', text }];
  });
}

/** The database cannot be reached while a proxy is started again, but nothing has happened to its servers. */
function lostProxyOf(before: Observation | undefined, { database }: Observation): string | undefined {
  return database.state === 'ready' ? before?.database.lostProxy : database.lostProxy;
}

function primaryIn(observed: Observation | undefined): string | undefined {
  return observed?.database.members?.find(({ role }) => role === 'primary')?.id;
}

function instanceText(instance: InstanceObservation): string {
  const problem = instance.problem === undefined ? '' : `: ${instance.problem}`;
  return instance.state === 'ready' && instance.port !== 0
    ? `ready at ${hostAndPort(instance.host, instance.port)}`
    : `${instance.state}${problem}`;
}
