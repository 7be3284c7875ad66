/** The load of `capacity`, and what is used while it counts. */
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

/** Is called while the users are in place. */
export type Measure = (
  doing: Doing,
  played: { readonly app: App; readonly scenario: Scenario },
) => Promise<void>;

/** Calls `measure` with users in place. However it ends, they leave. */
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

/** Has the plan carried out, and looks at what is used while it counts. */
async function observed(
  { load, watch }: { readonly load: Load; readonly watch: DatabaseWatch | undefined },
  plan: StagePlan,
  parts: readonly Part[],
): Promise<Observed> {
  const stage = load.stage(plan);
  // A stage that ends early leaves no timer that keeps the process.
  const after = (ms: number): Promise<unknown> => Promise.race([stage, sleep(ms, undefined, { ref: false })]);
  const over = after(plan.settle + plan.measure);
  // It rejects as the stage does, also before anybody waits for it.
  over.catch(() => undefined);
  await after(plan.settle);
  const before = readMachine(parts);
  const database = await (watch?.until(over) ?? over.then(() => undefined));
  const machine = machineUse(before, readMachine(parts));
  return { stage: await stage, machine, ...defined({ database }) };
}
