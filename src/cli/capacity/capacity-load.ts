/** Generates the load for `capacity` on this machine, and samples resource usage during each stage. */
import { defined } from '../../base/defined.ts';
import type { App } from '../../app/model.ts';
import { sleep } from '../../base/sleep.ts';
import type { Load } from '../../load/load.ts';
import type { StagePlan } from '../../load/messages.ts';
import type { Observed } from '../../capacity/limit/name-limit.ts';
import type { Measuring } from '../../capacity/measure-capacity.ts';
import { machineUse } from '../../capacity/limit/machine-use.ts';
import { DatabaseWatch } from '../../database/activity/database-watch.ts';
import { connectionOptions } from '../../database/connection-url.ts';
import type { Scenario } from '../../load/scenario/scenario.ts';
import { readMachine, type Part } from '../../base/process-usage.ts';
import { withUsers, type UsersPlace } from '../load/played-users.ts';
import type { TestedApplication } from '../load/tested-application.ts';

export type Doing = Pick<Measuring, 'startUsers' | 'tryStage' | 'signal'>;

/** Runs the measurement while the virtual users exist. */
export type Measure = (
  doing: Doing,
  played: { readonly app: App; readonly scenario: Scenario },
) => Promise<void>;

/** Creates the virtual users, calls `measure`, and removes the users however it ends. */
export async function withLoad<Result>(
  place: UsersPlace & { readonly tested: TestedApplication },
  measure: (doing: Doing) => Promise<Result>,
): Promise<Result> {
  const { tested, interrupted } = place;
  const { database } = tested;
  return withUsers(place, async (load) => {
    const watch = database && new DatabaseWatch(connectionOptions(database.watcher), database.accounts);
    try {
      return await measure({
        startUsers: (users) => load.startUsers(users),
        tryStage: async (plan) => observed({ load, watch }, plan, await tested.parts()),
        signal: interrupted,
      });
    } finally {
      await watch?.close();
    }
  });
}

/** Runs one stage and samples resource usage during its measured part. */
async function observed(
  { load, watch }: { readonly load: Load; readonly watch: DatabaseWatch | undefined },
  plan: StagePlan,
  parts: readonly Part[],
): Promise<Observed> {
  const stage = load.stage(plan);
  // The timer is unreferenced so that a stage which ends early does not keep the process alive.
  const after = (ms: number): Promise<unknown> => Promise.race([stage, sleep(ms, undefined, { ref: false })]);
  const over = after(plan.settle + plan.measure);
  // The promise may reject before it is awaited, which must not count as an unhandled rejection.
  over.catch(() => undefined);
  await after(plan.settle);
  const before = readMachine(parts);
  const database = await (watch?.until(over) ?? over.then(() => undefined));
  const machine = machineUse(before, readMachine(parts));
  return { stage: await stage, machine, ...defined({ database }) };
}
