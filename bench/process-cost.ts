/** Reads a process's resource use from `stat` and `smaps_rollup` in proc(5). */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

/** USER_HZ, which is 100 on every Linux that Node runs on. */
const TICKS_PER_SECOND = 100;

/** Returns the user and system time of a process, in seconds with a resolution of 0.01. */
export function cpuSeconds(pid: number): number {
  return secondsAt(pid, 14);
}

/** Returns the user and system time of a process's children that have exited. */
export function childrenCpuSeconds(pid: number = process.pid): number {
  return secondsAt(pid, 16);
}

/** Adds a field of `stat`, numbered as in proc(5), to the next one. */
function secondsAt(pid: number, field: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  // The program name in parentheses is field 2, and may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[field - 3]) + Number(fields[field - 2])) / TICKS_PER_SECOND;
}

/** Returns the resident memory in MB (10^6 bytes), including shared pages. */
export function residentMegabytes(pid: number): number {
  return megabytes(pid, 'Rss');
}

/** Returns the PSS in MB, in which a page that several processes share is divided among them. */
export function proportionalMegabytes(pid: number): number {
  return megabytes(pid, 'Pss');
}

/** Returns the resident memory in MB that is not backed by a file. */
export function anonymousMegabytes(pid: number): number {
  return megabytes(pid, 'Anonymous');
}

function megabytes(pid: number, field: string): number {
  const line = new RegExp(`^${field}:\\s+(\\d+) kB$`, 'm');
  return (Number(line.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'latin1'))?.[1]) * 1024) / 1e6;
}

/** Returns the pids of a process's children. */
export function childrenOf(pid: number): number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1')
    .split(' ')
    .filter((word) => word !== '')
    .map(Number);
}

/** Whether the process exists and is not a zombie. */
export function isAlive(pid: number): boolean {
  return commandLine(pid).some((arg) => arg !== '');
}

/** Returns the processes whose command line has all of these arguments. */
export function findProcesses(...args: readonly string[]): number[] {
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => Number.isInteger(pid))
    .filter((pid) => {
      const own = commandLine(pid);
      return args.every((arg) => own.includes(arg));
    });
}

export function belongsTo(pid: number, folder: string): boolean {
  try {
    return commandLine(pid).join(' ').includes(folder) || readlinkSync(`/proc/${pid}/cwd`).startsWith(folder);
  } catch {
    // The process has exited, or belongs to another user.
    return false;
  }
}

export function commandLine(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
  } catch {
    // The process has exited.
    return [];
  }
}

/** Returns the most resident memory that a process has ever had, in MB. */
export function peakMegabytes(pid: number): number {
  const kibibytes = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1];
  return (Number(kibibytes) * 1024) / 1e6;
}
