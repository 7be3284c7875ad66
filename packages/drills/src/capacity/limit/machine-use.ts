/** Computes resource usage from two samples of the machine's counters. Pure. */
import type { GroupCounters, MachineCounters } from '@holdfast/base/processes';

export interface PartUse {
  readonly name: string;
  /** The service, if this is an instance. */
  readonly service?: string;
  /** The CPUs that it used on average, and those that it would have used if it had never had to wait for one. */
  readonly cpu: number;
  readonly wanted: number;
  /** The shares of the time in which its busiest thread ran, and in which it was runnable but waiting for a CPU. */
  readonly busiest: ThreadShares;
  /** The resident memory in bytes. */
  readonly memory: number;
  /** The disk writes in bytes per second. */
  readonly written: number;
}

export interface ThreadShares {
  readonly ran: number;
  readonly waited: number;
}

export interface MachineUse {
  /** On a cluster: the node. `parts` then lists only the pods on it. */
  readonly node?: string;
  readonly processors: number;
  /** The CPUs that were busy on average, with any process. */
  readonly busy: number;
  readonly parts: readonly PartUse[];
}

export function machineUse(before: MachineCounters, after: MachineCounters): MachineUse {
  const elapsed = after.at - before.at;
  const seconds = elapsed / 1000;
  const share = (after.busy - before.busy) / Math.max(0.01, after.total - before.total);
  const processors = Math.round((after.total - before.total) / seconds);
  return {
    processors,
    busy: share * processors,
    parts: after.parts.map((part) => {
      const earlier = before.parts.find(({ name }) => name === part.name);
      const threads = threadShares(part, earlier, elapsed);
      return {
        name: part.name,
        ...(part.service === undefined ? {} : { service: part.service }),
        cpu: Math.max(0, part.cpu - (earlier?.cpu ?? 0)) / seconds,
        wanted: threads.reduce((sum, thread) => sum + demand(thread), 0),
        busiest: threads.toSorted((a, b) => demand(b) - demand(a))[0] ?? { ran: 0, waited: 0 },
        memory: part.memory,
        written: Math.max(0, part.written - (earlier?.written ?? 0)) / seconds,
      };
    }),
  };
}

function demand({ ran, waited }: ThreadShares): number {
  return ran + waited;
}

function threadShares(
  after: GroupCounters,
  before: GroupCounters | undefined,
  elapsed: number,
): ThreadShares[] {
  return [...after.threads].map(([name, { ran, waited }]) => {
    const earlier = before?.threads.get(name);
    return {
      ran: (ran - (earlier?.ran ?? 0)) / elapsed,
      waited: (waited - (earlier?.waited ?? 0)) / elapsed,
    };
  });
}
