/** Many tests mostly wait for servers, so more files are started while the CPUs have idle time. */
import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

/** A file that has just started has loaded its code after this many ms. */
const LOOK_FOR = 700;
/** The share of the total CPU time that must be idle. */
const IDLE = 0.2;

/** Resolves after a period in which the CPUs have had idle time. */
export async function untilIdle(signal: AbortSignal): Promise<void> {
  for (let before = times(); ;) {
    await sleep(LOOK_FOR, undefined, { signal });
    const after = times();
    if (after.idle - before.idle > IDLE * (after.all - before.all)) return;
    before = after;
  }
}

function times(): { idle: number; all: number } {
  let idle = 0;
  let all = 0;
  for (const { times: one } of cpus()) {
    idle += one.idle;
    all += one.idle + one.user + one.nice + one.sys + one.irq;
  }
  return { idle, all };
}
