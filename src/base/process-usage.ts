/** What the parts of an application use of this machine, as the kernel counts it: proc(5). */
import { readdirSync, readFileSync } from 'node:fs';

/** Clock ticks a second in /proc: USER_HZ, 100 on every Linux that Node runs on. */
const TICKS_PER_SECOND = 100;
const PAGE_BYTES = 4096;

/** A part that runs here, and the processes that were started for it; each leads a session of its own. */
export interface Part {
  readonly name: string;
  /** Of an instance. */
  readonly service?: string;
  readonly pids: readonly number[];
}

/** Counted since the start of its processes. */
export interface PartCounters {
  readonly name: string;
  readonly service?: string;
  /** Seconds of one processor. */
  readonly cpu: number;
  /** Bytes that are resident; shared pages count for each process. */
  readonly memory: number;
  /** Bytes that were written to the disk. */
  readonly written: number;
  /** For each thread, by pid and tid, for how long it ran and for how long it waited for a processor; ms. */
  readonly threads: ReadonlyMap<string, ThreadTimes>;
}

export interface ThreadTimes {
  readonly ran: number;
  readonly waited: number;
}

export interface MachineCounters {
  /** `performance.now()`, ms. */
  readonly at: number;
  /** Seconds of all processors together on which the parts may run: at work, and altogether. */
  readonly busy: number;
  readonly total: number;
  readonly parts: readonly PartCounters[];
}

interface Stat {
  readonly pid: number;
  readonly session: number;
  readonly cpu: number;
  readonly memory: number;
}

export function readMachine(parts: readonly Part[]): MachineCounters {
  const all = readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? statOf(Number(name)) : []));
  const allowed = parts.flatMap(({ pids }) => pids.flatMap(processorsOf));
  return {
    at: performance.now(),
    ...processorTimes(readFileSync('/proc/stat', 'latin1'), allowed),
    parts: parts.map(({ pids, ...about }) => {
      const own = all.filter(({ pid, session }) => pids.includes(session) || pids.includes(pid));
      const sum = (of: (stat: Stat) => number): number => own.reduce((total, stat) => total + of(stat), 0);
      return {
        ...about,
        cpu: sum(({ cpu }) => cpu),
        memory: sum(({ memory }) => memory),
        written: sum(({ pid }) => writtenBy(pid)),
        threads: new Map(own.flatMap(({ pid }) => threadsOf(pid))),
      };
    }),
  };
}

/** @param allowed numbers of the processors that count; without any, all do */
function processorTimes(stat: string, allowed: readonly number[]): { busy: number; total: number } {
  const lines = [...stat.matchAll(/^cpu(\d+) +(.*)$/gm)]
    .filter(([, number]) => allowed.length === 0 || allowed.includes(Number(number)))
    .map(([, , line = '']) => line.split(' ').map(Number));
  const seconds = (from: number, to: number): number =>
    lines.flatMap((ticks) => ticks.slice(from, to)).reduce((sum, ticks) => sum + ticks, 0) / TICKS_PER_SECOND;
  // user, nice, system, idle, iowait, irq, softirq, steal; guests are in user already.
  return { busy: seconds(0, 8) - seconds(3, 5), total: seconds(0, 8) };
}

/** `taskset` and cpusets keep a process from the others. */
function processorsOf(pid: number): number[] {
  const [, list = ''] = /^Cpus_allowed_list:\s*(.*)$/m.exec(readIfRuns(`/proc/${pid}/status`)) ?? [];
  return [...list.matchAll(/(\d+)(?:-(\d+))?/g)].flatMap(([, first, last = first]) =>
    Array.from({ length: Number(last) - Number(first) + 1 }, (_, at) => Number(first) + at),
  );
}

function statOf(pid: number): Stat[] {
  const text = readIfRuns(`/proc/${pid}/stat`);
  // The second field is the program's name in brackets and may itself hold brackets and spaces.
  const fields = text
    .slice(text.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number);
  const [session, user = 0, system = 0, pages = 0] = [fields[3], fields[11], fields[12], fields[21]];
  if (session === undefined) return [];
  return [{ pid, session, cpu: (user + system) / TICKS_PER_SECOND, memory: pages * PAGE_BYTES }];
}

function writtenBy(pid: number): number {
  return Number(/^write_bytes: (\d+)$/m.exec(readIfRuns(`/proc/${pid}/io`))?.[1] ?? 0);
}

function threadsOf(pid: number): [string, ThreadTimes][] {
  return tasksOf(pid).map((tid) => {
    const [ran = 0, waited = 0] = readIfRuns(`/proc/${pid}/task/${tid}/schedstat`).split(' ').map(Number);
    return [`${pid}/${tid}`, { ran: ran / 1e6, waited: waited / 1e6 }];
  });
}

function tasksOf(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`);
  } catch {
    // Ended meanwhile.
    return [];
  }
}

/** Empty for what has ended, and for what another user's process does not tell. */
function readIfRuns(file: string): string {
  try {
    return readFileSync(file, 'latin1');
  } catch {
    return '';
  }
}
