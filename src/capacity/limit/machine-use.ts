/** What was used between two looks at the machine. Pure. */
import type { MachineCounters, PartCounters } from '../../base/process-usage.ts';

export interface PartUse {
  readonly name: string;
  /** Of an instance. */
  readonly service?: string;
  /** Processors that it used on average, and that it would have used if it had never had to wait for one. */
  readonly cpu: number;
  readonly wanted: number;
  /**
   * Of its busiest thread: the share of the time in which it ran, and in which it could have run but had to wait for a
   * processor.
   */
  readonly busiest: ThreadShares;
  /** Bytes. */
  readonly memory: number;
  /** Bytes a second. */
  readonly written: number;
}

export interface ThreadShares {
  readonly ran: number;
  readonly waited: number;
}

export interface MachineUse {
  /** Of a cluster, where the parts are those that run there. */
  readonly node?: string;
  readonly processors: number;
  /** Processors that were at work on average, whoever had them. */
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
        wanted: threads.reduce((sum, thread) => sum + wish(thread), 0),
        busiest: threads.toSorted((a, b) => wish(b) - wish(a))[0] ?? { ran: 0, waited: 0 },
        memory: part.memory,
        written: Math.max(0, part.written - (earlier?.written ?? 0)) / seconds,
      };
    }),
  };
}

function wish({ ran, waited }: ThreadShares): number {
  return ran + waited;
}

function threadShares(
  after: PartCounters,
  before: PartCounters | undefined,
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
