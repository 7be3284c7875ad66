/** Many tests mostly wait for servers. More files run beside them for as long as the processors have time left. */
import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

/** A file that has just begun has loaded its code by then; ms. */
const LOOK_FOR = 700;
/** The share of all processors' time that has to be unused. */
const IDLE = 0.2;

export async function untilIdle(signal: AbortSignal): Promise<void> {
  for (let before = times(); ;) {
    await sleep(LOOK_FOR, undefined, { signal });
    const after = times();
    if (after.idle - before.idle > IDLE * (after.all - before.all)) return;
    before = after;
  }
}

function times(): { idle: number; all: number } {
  let [idle, all] = [0, 0];
  for (const { times: one } of cpus()) {
    idle += one.idle;
    all += one.idle + one.user + one.nice + one.sys + one.irq;
  }
  return { idle, all };
}
