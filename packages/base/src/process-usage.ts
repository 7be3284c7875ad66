/** Reads the CPU, memory and disk counters of an application's processes from /proc (see proc(5)). */
import { readdirSync, readFileSync } from 'node:fs';
import { orUndefined } from './or-undefined.ts';

/** This is USER_HZ, the unit of times in /proc. It is 100 on every Linux that Node runs on. */
const TICKS_PER_SECOND = 100;
const PAGE_BYTES = 4096;

/** An instance or a component, with the processes that were started for it. Each of them is a session leader. */
export interface ProcessGroup {
  readonly name: string;
  /** The service, if this is an instance. */
  readonly service?: string;
  readonly pids: readonly number[];
}

/** Counters since the start of the processes. */
export interface GroupCounters {
  readonly name: string;
  readonly service?: string;
  /** The CPU time in seconds. */
  readonly cpu: number;
  /** The resident memory in bytes. Shared pages count once for each process. */
  readonly memory: number;
  /** The bytes written to disk. */
  readonly written: number;
  /** How long each thread ran and waited for a CPU, in ms, by `pid/tid`. */
  readonly threads: ReadonlyMap<string, ThreadTimes>;
}

export interface ThreadTimes {
  readonly ran: number;
  readonly waited: number;
}

export interface MachineCounters {
  /** The value of `performance.now()`, in ms. */
  readonly at: number;
  /** The busy and total time of all CPUs that the processes may run on, in seconds. */
  readonly busy: number;
  readonly total: number;
  readonly parts: readonly GroupCounters[];
}

interface Stat {
  readonly pid: number;
  readonly session: number;
  readonly cpu: number;
  readonly memory: number;
}

export function readMachine(parts: readonly ProcessGroup[]): MachineCounters {
  const all = readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? statOf(Number(name)) : []));
  const allowed = parts.flatMap(({ pids }) => pids.flatMap(allowedCpus));
  return {
    at: performance.now(),
    ...cpuTimes(readFileSync('/proc/stat', 'latin1'), allowed),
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

/** Reads only CPU times, cheaply enough to do so all the time. */
export class CpuReader {
  /** The session of each process at the last reading. A process can leave its session, but not join another. */
  #sessions = new Map<number, number>();

  /** Returns the CPU seconds of each session, by the pid of its leader. */
  read(leaders: readonly number[]): Map<number, number> {
    const used = new Map(leaders.map((pid) => [pid, 0]));
    const sessions = new Map<number, number>();
    for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
      const known = this.#sessions.get(pid);
      const isForeign = known !== undefined && !used.has(known) && !used.has(pid);
      for (const { session, cpu } of isForeign ? [{ session: known, cpu: 0 }] : statOf(pid)) {
        sessions.set(pid, session);
        const before = used.get(session);
        if (before !== undefined) used.set(session, before + cpu);
      }
    }
    this.#sessions = sessions;
    return used;
  }
}

/** @param allowed the numbers of the CPUs to count; an empty list counts all */
function cpuTimes(stat: string, allowed: readonly number[]): { busy: number; total: number } {
  const lines = [...stat.matchAll(/^cpu(\d+) +(.*)$/gm)]
    .filter(([, number]) => allowed.length === 0 || allowed.includes(Number(number)))
    .map(([, , line = '']) => line.split(' ').map(Number));
  const seconds = (from: number, to: number): number =>
    lines.flatMap((ticks) => ticks.slice(from, to)).reduce((sum, ticks) => sum + ticks, 0) / TICKS_PER_SECOND;
  // The fields are user, nice, system, idle, iowait, irq, softirq and steal. Guest time is included in user.
  return { busy: seconds(0, 8) - seconds(3, 5), total: seconds(0, 8) };
}

/** Returns the CPUs that a process may run on, which `taskset` and cpusets can restrict. */
function allowedCpus(pid: number): number[] {
  const [, list = ''] = /^Cpus_allowed_list:\s*(.*)$/m.exec(readProcFile(`/proc/${pid}/status`)) ?? [];
  return [...list.matchAll(/(\d+)(?:-(\d+))?/g)].flatMap(([, first, last = first]) =>
    Array.from({ length: Number(last) - Number(first) + 1 }, (_, at) => Number(first) + at),
  );
}

function statOf(pid: number): Stat[] {
  const text = readProcFile(`/proc/${pid}/stat`);
  // The second field is the program's name in parentheses, and may itself contain parentheses and spaces.
  const fields = text
    .slice(text.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number);
  const session = fields[3];
  const user = fields[11] ?? 0;
  const system = fields[12] ?? 0;
  const pages = fields[21] ?? 0;
  if (session === undefined) return [];
  return [{ pid, session, cpu: (user + system) / TICKS_PER_SECOND, memory: pages * PAGE_BYTES }];
}

function writtenBy(pid: number): number {
  return Number(/^write_bytes: (\d+)$/m.exec(readProcFile(`/proc/${pid}/io`))?.[1] ?? 0);
}

/** Returns the bytes that a process has read from and written to disks, or 0 if that cannot be read. */
export function diskBytes(pid: number): number {
  return Number(/^read_bytes: (\d+)$/m.exec(readProcFile(`/proc/${pid}/io`))?.[1] ?? 0) + writtenBy(pid);
}

function threadsOf(pid: number): [string, ThreadTimes][] {
  return tasksOf(pid).map((tid) => {
    const [ran = 0, waited = 0] = readProcFile(`/proc/${pid}/task/${tid}/schedstat`).split(' ').map(Number);
    return [`${pid}/${tid}`, { ran: ran / 1e6, waited: waited / 1e6 }];
  });
}

function tasksOf(pid: number): string[] {
  // The process has exited meanwhile.
  return orUndefined(() => readdirSync(`/proc/${pid}/task`)) ?? [];
}

/** Returns an empty string if the process has exited or may not be inspected, or the kernel lacks the file. */
export function readProcFile(file: string): string {
  return orUndefined(() => readFileSync(file, 'latin1')) ?? '';
}
