/** Explains why a pod is not working, with Kubernetes' own message and a remedy if one is known. Pure. */
import { quoted } from '@holdfast/base/text';
import { SERVICE_LABEL, SIDECAR_NAMES } from '../objects/names.ts';
import { conditionOf, time, type ContainerState, type ContainerStatus, type Pod } from './kinds.ts';

/** Waiting reasons that are unlikely to resolve by themselves. */
const FAILURES = new Set([
  'CrashLoopBackOff',
  'ImagePullBackOff',
  'ErrImagePull',
  'ErrImageNeverPull',
  'InvalidImageName',
  'CreateContainerConfigError',
  'CreateContainerError',
  'RunContainerError',
]);

/** A busy kubelet gives up on reading a Secret or ConfigMap after a second, and tries again by itself. */
const SLOW_CACHE = /failed to sync \w+ cache/;

export interface PodProblem {
  readonly text: string;
  /** Whether the problem is unlikely to resolve by itself. */
  readonly failed: boolean;
}

/**
 * Returns undefined if nothing is wrong.
 * @param silent the names of unreachable nodes
 */
export function podProblem(pod: Pod, silent: ReadonlySet<string>): PodProblem | undefined {
  const node = pod.spec.nodeName;
  if (node !== undefined && silent.has(node)) return { text: `node ${node} does not answer`, failed: false };
  // A deleted pod ends as `Failed` if its program does not handle SIGTERM.
  if (pod.metadata.deletionTimestamp !== undefined && pod.status?.reason === undefined) return undefined;
  const { phase, reason, message } = pod.status ?? {};
  if (phase === 'Failed') return { text: join(reason ?? 'the pod has failed', message), failed: true };
  return unscheduled(pod) ?? containerProblem(pod);
}

function unscheduled(pod: Pod): PodProblem | undefined {
  const scheduled = conditionOf(pod, 'PodScheduled');
  if (scheduled === undefined || scheduled.status === 'True') return undefined;
  return { text: join('it cannot be scheduled', scheduled.message), failed: false };
}

function containerProblem(pod: Pod): PodProblem | undefined {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const found = [...initContainerStatuses, ...containerStatuses].flatMap((container) =>
    isWorkerBetweenRuns(pod, container) ? WORKER_DELAYED : (problemOf(container, pod) ?? []),
  );
  return found.find(({ failed }) => failed) ?? found[0];
}

const WORKER_DELAYED: PodProblem = {
  text: 'it exited with 0, and Kubernetes delays each restart by up to 5 min; restart the worker in a loop inside its container',
  failed: false,
};

/**
 * The kubelet backs off after every exit, even when a worker has finished its work successfully. A worker that exits
 * immediately still counts as failing.
 */
export function isWorkerBetweenRuns(pod: Pod, container: ContainerStatus | undefined): boolean {
  if (container?.state?.waiting?.reason !== 'CrashLoopBackOff') return false;
  const isWorker =
    pod.metadata.labels?.[SERVICE_LABEL] === container.name && startOf(pod, container) === undefined;
  return isWorker && hasWorked(container.lastState?.terminated);
}

/** The kubelet's timestamps have a resolution of one second. */
function hasWorked(end: Termination | undefined): boolean {
  return end?.exitCode === 0 && (time(end.finishedAt) ?? 0) - (time(end.startedAt) ?? Infinity) > 1_000;
}

function problemOf(container: ContainerStatus, pod: Pod): PodProblem | undefined {
  const last = lastExit(container, pod);
  const wait = container.state?.waiting;
  if (wait?.reason !== undefined && FAILURES.has(wait.reason)) {
    const words = wait.reason === 'CrashLoopBackOff' ? last : (wait.message ?? last);
    return {
      text: join(`${container.name}: ${wait.reason}`, rootProblem(container, words) ?? words),
      failed: !SLOW_CACHE.test(String(words)),
    };
  }
  return endProblem(container, last);
}

/** Replaces the kubelet's refusal of an image's user, which names no key of `holdfast.yaml`. */
function rootProblem({ name }: ContainerStatus, message = ''): string | undefined {
  if (!message.includes('has runAsNonRoot')) return undefined;
  const named = /non-numeric user \((.*?)\)/.exec(message)?.[1];
  const problem =
    named === undefined
      ? 'its image runs as root'
      : `Kubernetes cannot tell whether the image's user "${named}" is root`;
  if (name.startsWith('migration-files'))
    return `${problem}; give the image of the migrations a numeric USER`;
  return `${problem}; set the service's \`user\` to a number, such as user: 33, or allow root with runAsRoot: true`;
}

/** @param last a description of the container's last exit */
function endProblem(
  { name, state, ready, restartCount }: ContainerStatus,
  last: string | undefined,
): PodProblem | undefined {
  if (state?.terminated !== undefined && state.terminated.exitCode !== 0)
    return { text: join(`${name} exited`, last), failed: restartCount > 0 };
  if (ready || last === undefined || restartCount === 0) return undefined;
  return { text: join(`${name} was restarted`, last), failed: false };
}

/** Describes a container's last exit: the cause or exit code, and its last output. */
function lastExit(container: ContainerStatus, pod: Pod): string | undefined {
  const { name, state, lastState } = container;
  const end = state?.terminated ?? lastState?.terminated;
  if (end === undefined) return undefined;
  const output = end.message?.trim() ?? '';
  const said = isDaemon(pod, name) ? withQuotedLog(output) : quoted(output);
  return join(exitReason(name, end, startOf(pod, container)), said);
}

/** The log before a daemon's own error may have lines of MariaDB or HAProxy. */
function withQuotedLog(output: string): string {
  const [, log = output, error = ''] = /^(.*\n|)(holdfast: .*)$/s.exec(output) ?? [];
  return quoted(log) + error;
}

/** The commands of Holdfast whose errors have no value from a row. Those of `migrate` may. */
const DAEMONS: ReadonlySet<string | undefined> = new Set([
  'agent',
  'backup',
  'drain',
  'ledger',
  'router',
  'sidecar',
]);

function isDaemon({ metadata, spec: { containers = [], initContainers = [] } }: Pod, name: string): boolean {
  const { args } = [...containers, ...initContainers].find((one) => one.name === name) ?? {};
  return metadata.labels?.[SERVICE_LABEL] !== name && DAEMONS.has(args?.[0]);
}

type Termination = NonNullable<ContainerState['terminated']>;

function exitReason(container: string, end: Termination, start: StartTime | undefined): string {
  const isSidecar = Object.values<string>(SIDECAR_NAMES).includes(container);
  const remedy = isSidecar ? 'raise it with podPatch' : 'raise resources.memory';
  if (end.reason === 'OOMKilled') return `it needed more memory than its limit (${remedy})`;
  if (start !== undefined && failedStartupProbe(end, start))
    return `it was not ready within health.start (${start.seconds}s): ${start.failure}`;
  return `exit code ${end.exitCode}`;
}

/** The limits of a service's startup probe, in seconds. */
interface StartTime {
  readonly seconds: number;
  /** The time between SIGTERM and SIGKILL. */
  readonly grace: number;
  /** What a failed probe means. */
  readonly failure: string;
}

/** Returns undefined for Holdfast's own containers, whose limits the user cannot configure. */
function startOf({ metadata, spec }: Pod, { name }: ContainerStatus): StartTime | undefined {
  if (metadata.labels?.[SERVICE_LABEL] !== name) return undefined;
  const probe = spec.containers?.find((container) => container.name === name)?.startupProbe;
  if (probe === undefined) return undefined;
  const { periodSeconds = 10, failureThreshold = 3, terminationGracePeriodSeconds: grace = 30 } = probe;
  return { seconds: periodSeconds * failureThreshold, grace, failure: probeFailure(probe) };
}

function probeFailure(probe: object): string {
  if ('exec' in probe) return 'health.command did not exit with 0';
  return 'tcpSocket' in probe ? 'nothing listened on its `port`' : 'its path health.ready did not answer 2xx';
}

/** The exit codes of a program that was told to stop: a clean exit, SIGTERM and SIGKILL. */
export const SIGNALLED_EXIT_CODES: ReadonlySet<number> = new Set([0, 143, 137]);
/** The tolerance for the delays of probes and the kubelet, and for its rounded timestamps, in seconds. */
const TOLERANCE_SECONDS = 5;

/**
 * The kubelet does not record why it stopped a container, but one that failed its startup probe ran for about the
 * probe's limit.
 */
function failedStartupProbe({ exitCode, startedAt, finishedAt }: Termination, start: StartTime): boolean {
  const from = time(startedAt);
  const to = time(finishedAt);
  if (from === undefined || to === undefined || !SIGNALLED_EXIT_CODES.has(exitCode)) return false;
  const lived = (to - from) / 1000;
  return lived >= start.seconds - 1 && lived <= start.seconds + start.grace + TOLERANCE_SECONDS;
}

function join(text: string, more: string | undefined): string {
  return more === undefined || more === '' ? text : `${text}: ${more}`;
}
