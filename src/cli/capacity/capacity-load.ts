/** The load of `capacity`, and what is used while it counts. */
import { setTimeout as sleep } from 'node:timers/promises';
import { defined } from '../../app/defined.ts';
import type { Load } from '../../load/load.ts';
import type { StagePlan } from '../../load/messages.ts';
import type { Observed } from '../../capacity/limit/name-limit.ts';
import type { Measuring } from '../../capacity/measure-capacity.ts';
import { DatabaseWatch } from '../../capacity/measure/database-watch.ts';
import { machineUse } from '../../capacity/measure/machine-use.ts';
import { readMachine, type Part } from '../../platform/process-usage.ts';
import { withUsers, type UsersPlace } from '../load/played-users.ts';
import type { TestedApplication } from '../load/tested-application.ts';

export type Doing = Pick<Measuring, 'startUsers' | 'tryStage' | 'signal'>;

/** Calls `measure` with users in place. However it ends, they leave. */
export async function withLoad<Result>(
  { scenario, tested, interrupted, hurried }: UsersPlace & { readonly tested: TestedApplication },
  measure: (doing: Doing) => Promise<Result>,
): Promise<Result> {
  const { database } = tested;
  return withUsers({ scenario, tested, interrupted, hurried }, async (load) => {
    const watch = database === undefined ? undefined : new DatabaseWatch(database.watcher, database.accounts);
    try {
      return await measure({
        startUsers: (users) => load.startUsers(users),
        tryStage: async (plan) => ({
          ...(await observed({ load, watch }, plan, await tested.parts())),
          within: scenario.target.within,
        }),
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
): Promise<Omit<Observed, 'within'>> {
  const stage = load.stage(plan);
  const over = Promise.race([stage, sleep(plan.settle + plan.measure)]);
  await Promise.race([stage, sleep(plan.settle)]);
  const before = readMachine(parts);
  const database = await (watch?.until(over) ?? over.then(() => undefined));
  const machine = machineUse(before, readMachine(parts));
  return { stage: await stage, machine, ...defined({ database }) };
}
