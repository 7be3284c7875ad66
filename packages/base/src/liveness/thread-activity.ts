/** Reads what the kernel knows of a process's threads (see proc(5)). The process has no part in that, so it works on one that hangs. */
import { readdirSync, readFileSync } from 'node:fs';
import { orUndefined } from '../or-undefined.ts';

/** The unit of times in /proc is 10 ms on every Linux that Node runs on. */
const MS_PER_TICK = 10;

export interface ThreadActivity {
  readonly id: number;
  /** The first thread of a process runs its event loop, or accepts its connections. */
  readonly isMain: boolean;
  /** R runs or waits for a CPU, S sleeps, D waits for a disk, and T or t is stopped. */
  readonly state: string;
  /** Its CPU time, and how long it has waited for a CPU, in ms. A wait is counted only when it ends. */
  readonly ran: number;
  readonly waited: number;
}

/** Returns no thread for a process that has exited. */
export function threadsOf(pid: number): ThreadActivity[] {
  const ids = orUndefined(() => readdirSync(`/proc/${pid}/task`)) ?? [];
  return ids.flatMap((id) => {
    const stat = read(`/proc/${pid}/task/${id}/stat`);
    // The second field is the program's name in parentheses, and may itself contain parentheses and spaces.
    const [state = '', ...fields] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    if (['', 'Z', 'X'].includes(state)) return [];
    const [, waited = 0] = read(`/proc/${pid}/task/${id}/schedstat`).split(' ').map(Number);
    const ran = (Number(fields[10]) + Number(fields[11])) * MS_PER_TICK;
    return [{ id: Number(id), isMain: Number(id) === pid, state, ran, waited: waited / 1e6 }];
  });
}

/** Returns the threads of a process and of its children, such as HAProxy's master and its workers. */
export function threadsWithChildren(pid: number): ThreadActivity[] {
  return [pid, ...childrenOf(pid)].flatMap(threadsOf);
}

/** Returns the threads of a process and of all its descendants. @param except descendants to leave out, with theirs */
export function threadsOfTree(pid: number, except: ReadonlySet<number> = new Set()): ThreadActivity[] {
  const children = childrenOf(pid).filter((child) => !except.has(child));
  return [...threadsOf(pid), ...children.flatMap((child) => threadsOfTree(child, except))];
}

export function childrenOf(pid: number): number[] {
  return read(`/proc/${pid}/task/${pid}/children`).split(' ').filter(Boolean).map(Number);
}

function read(file: string): string {
  // The thread has exited, or this kernel keeps no scheduler statistics.
  return orUndefined(() => readFileSync(file, 'latin1')) ?? '';
}
