/**
 * Identifies processes safely. A pid alone is reused after its process exits. A pid together with its start time (field
 * 22 of /proc/PID/stat, see proc(5)) and the boot id is unique forever.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { errorCode } from './errors.ts';
import { orUndefined } from './or-undefined.ts';

export interface ProcessIdentity {
  readonly pid: number;
  /** Clock ticks from the machine's boot to the process's start. */
  readonly startTicks: number;
  readonly bootId: string;
}

/**
 * This variable tags every process that Holdfast starts, so that one can be found even if its pid was never recorded.
 */
export const TAG_VARIABLE = 'HOLDFAST_PROCESS';

interface Stat {
  readonly state: string;
  readonly session: number;
  readonly startTicks: number;
}

/** Returns the identity of a running process, or undefined when there is none or only a zombie. */
export function identify(pid: number): ProcessIdentity | undefined {
  const stat = readStat(pid);
  return stat === undefined ? undefined : { pid, startTicks: stat.startTicks, bootId: bootId() };
}

/** Whether exactly this process is still running. */
export function isAlive(identity: ProcessIdentity): boolean {
  const found = identify(identity.pid);
  return found?.startTicks === identity.startTicks && found.bootId === identity.bootId;
}

/** Does nothing if the process, or with a negative pid the group, is gone. */
export function signalProcess(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if (errorCode(error) !== 'ESRCH') throw error;
  }
}

export interface MarkedProcess extends ProcessIdentity {
  readonly mark: string;
  /** It is a session leader, so it is the process that Holdfast started and not one of its children. */
  readonly leads: boolean;
}

/** Returns the processes whose tag starts with this prefix. */
export function findMarked(prefix: string): MarkedProcess[] {
  return readdirSync('/proc').flatMap((name) => {
    const pid = Number(name);
    const mark = Number.isInteger(pid) ? markOf(pid) : undefined;
    if (mark?.startsWith(prefix) !== true) return [];
    const identity = identify(pid);
    return identity === undefined ? [] : [{ ...identity, mark, leads: readStat(pid)?.session === pid }];
  });
}

function markOf(pid: number): string | undefined {
  // A process that has exited or belongs to another user cannot be read. In both cases it is not ours.
  const environment = orUndefined(() => readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0'));
  return environment?.find((entry) => entry.startsWith(`${TAG_VARIABLE}=`))?.slice(TAG_VARIABLE.length + 1);
}

function readStat(pid: number): Stat | undefined {
  try {
    // The second field is the program's name in parentheses, and may itself contain parentheses and spaces.
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1');
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    const [state = 'X', , , session, ...rest] = fields;
    if (state === 'Z' || state === 'X') return undefined;
    return { state, session: Number(session), startTicks: Number(rest[15]) };
  } catch {
    // The process does not exist.
    return undefined;
  }
}

let thisBoot: string | undefined;

/** Returns an id that is unique to this boot of the machine. */
export function bootId(): string {
  return (thisBoot ??= readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim());
}
