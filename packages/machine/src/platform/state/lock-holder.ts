/**
 * Finds the controller through its lock, which works for every release and for a controller in the foreground. See
 * proc(5).
 */
import { readdirSync, readFileSync, readlinkSync, realpathSync } from 'node:fs';
import { orUndefined } from '@holdfast/base';
import { identify, type ProcessIdentity } from '@holdfast/base/processes';

/** A process with the command line and environment that it was started with. */
export interface StartedProcess extends ProcessIdentity {
  readonly command: readonly string[];
  /** May contain secrets. */
  readonly env: Readonly<Record<string, string>>;
}

/** Returns the process that holds the flock(2) on a file. Merely having the file open does not count. */
export function holderOf(file: string): StartedProcess | undefined {
  // The kernel reports the path with symbolic links resolved.
  const real = realpathSync(file);
  const pid = readdirSync('/proc').find((name) => /^\d+$/.test(name) && holds(name, real));
  const identity = pid === undefined ? undefined : identify(Number(pid));
  return (
    identity && { ...identity, command: entriesOf(identity.pid, 'cmdline'), env: environmentOf(identity.pid) }
  );
}

/** Returns the environment that a process was started with, or an empty one if it has exited. */
export function environmentOf(pid: number): Record<string, string> {
  const pairs = entriesOf(pid, 'environ').flatMap((entry): [string, string][] => {
    const at = entry.indexOf('=');
    return at > 0 ? [[entry.slice(0, at), entry.slice(at + 1)]] : [];
  });
  return Object.fromEntries(pairs);
}

function holds(pid: string, file: string): boolean {
  const isLocked = (fd: string): boolean =>
    readlinkSync(`/proc/${pid}/fd/${fd}`) === file &&
    /^lock:/m.test(readFileSync(`/proc/${pid}/fdinfo/${fd}`, 'latin1'));
  // Processes exit and close files at any moment, and those of other users cannot be read.
  return (
    orUndefined(() => readdirSync(`/proc/${pid}/fd`))?.some((fd) => orUndefined(() => isLocked(fd))) === true
  );
}

function entriesOf(pid: number, file: string): string[] {
  return orUndefined(() => readFileSync(`/proc/${pid}/${file}`, 'utf8').split('\0').slice(0, -1)) ?? [];
}
