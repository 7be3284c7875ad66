/** A replacement for `AbortSignal.timeout` where a slow machine must not be taken for a failure. `patience.ts` decides. */
import type { ChildProcess } from 'node:child_process';
import { OperationError } from '../errors.ts';
import { sleep } from '../sleep.ts';
import { afterSighting, fullPatience, type Sighting } from './patience.ts';
import { childrenOf, threadsOfTree } from './thread-activity.ts';

/** The time between two sightings, in ms. Work that is quicker than this is never looked at. */
const INTERVAL = 1_000;

export interface PatientLimit extends Disposable {
  /** Aborted with an OperationError when the limit is used up. */
  readonly signal: AbortSignal;
}

/** @param look asks the system about the work. If it fails, the time counts. */
export function patientLimit(ms: number, look: () => Sighting | Promise<Sighting>): PatientLimit {
  const limit = new AbortController();
  const over = new AbortController();
  const watch = async (): Promise<void> => {
    let patience = fullPatience(performance.now());
    while (patience.used < ms) {
      await sleep(Math.min(INTERVAL, ms), over.signal, { ref: false });
      if (over.signal.aborted) return;
      const sighting = await Promise.try(look).catch(() => ({}));
      patience = afterSighting(patience, sighting, performance.now());
    }
    if (!over.signal.aborted) limit.abort(new OperationError(`no progress for ${ms / 1_000} s`));
  };
  void watch();
  return { signal: limit.signal, [Symbol.dispose]: () => over.abort() };
}

/** A limit for a process and its descendants. @param pid returns undefined while there is none */
export function processLimit(ms: number, pid: () => number | undefined): PatientLimit {
  return patientLimit(ms, () => {
    const root = pid();
    return { threads: root === undefined ? [] : threadsOfTree(root) };
  });
}

/** A limit for work that starts programs. This process is left out, because it is always running when it looks. */
export function childrenLimit(ms: number): PatientLimit {
  return patientLimit(ms, () => ({ threads: childrenOf(process.pid).flatMap((pid) => threadsOfTree(pid)) }));
}

/** Replaces the option `timeout` of a short program. */
export function killWhenStuck(child: ChildProcess, ms: number): void {
  const limit = processLimit(ms, () => child.pid);
  limit.signal.addEventListener('abort', () => child.kill('SIGKILL'));
  child.once('close', () => limit[Symbol.dispose]());
}
