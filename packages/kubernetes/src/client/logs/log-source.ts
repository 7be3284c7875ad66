/** Lists the containers that have a log worth showing, and names them. Pure. */
import { objectPath, RESOURCE_TYPES } from '@holdfast/kube';
import { jobId } from '@holdfast/spec/jobs';
import type { ContainerStatus, Pod } from '../../platform/observe/kinds.ts';

export interface LogSource {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  /** The pod's name, or `POD/CONTAINER` for an init container or sidecar. */
  readonly id: string;
  /** The service or component that the pod belongs to. */
  readonly part: string;
  /** The container has been started at least once. */
  readonly started: boolean;
  readonly running: boolean;
}

/** This init container only copies files. */
const SILENT_CONTAINER = 'migration-files';
const PART_LABEL = 'app.kubernetes.io/name';

export function logSources({ metadata, status }: Pod): LogSource[] {
  const { name: pod, namespace = '', labels } = metadata;
  const source = (container: ContainerStatus, id: string): LogSource => ({
    namespace,
    pod,
    container: container.name,
    id,
    part: labels?.[PART_LABEL] ?? '',
    started: hasStarted(container),
    running: container.state?.running !== undefined,
  });
  const beside =
    status?.initContainerStatuses?.filter(({ name }) => !name.startsWith(SILENT_CONTAINER)) ?? [];
  return [
    ...beside.map((container) => source(container, `${pod}/${container.name}`)),
    ...(status?.containerStatuses ?? []).map((container) => source(container, pod)),
  ];
}

function hasStarted({ state, lastState }: ContainerStatus): boolean {
  return [state?.running, state?.terminated, lastState?.terminated].some((found) => found !== undefined);
}

/** @param about a service, a component, a pod or `POD/CONTAINER`; undefined selects everything */
export function isSelected(source: LogSource, about: string | undefined): boolean {
  return (
    about === undefined ||
    [source.part, source.pod, source.id].includes(about) ||
    source.part === jobId(about)
  );
}

/** Returns the API path of a container's log. */
export function logPath({ namespace, pod, container }: LogSource, query: Record<string, string>): string {
  const path = objectPath(RESOURCE_TYPES.Pod, { namespace, name: pod }, 'log');
  return `${path}?${new URLSearchParams({ container, ...query }).toString()}`;
}

/** A log line as the API server returns it with `timestamps=true`. */
export interface StampedLine {
  /** An RFC 3339 time, padded to nanoseconds so that text order is time order. */
  readonly at: string;
  readonly text: string;
}

export function stampedLine(line: string): StampedLine {
  const [, second, fraction = '', text] = /^(\S+?)(?:\.(\d+))?Z (.*)$/s.exec(line) ?? [];
  if (second === undefined) return { at: '', text: line };
  return { at: `${second}.${fraction.padEnd(9, '0')}Z`, text: text ?? '' };
}
