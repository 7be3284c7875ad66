/** Generates the load for `capacity` on this machine, and samples resource usage during each stage. */
import { join } from 'node:path';
import { defined, sleep } from '@holdfast/base';
import { readMachine, type ProcessGroup } from '@holdfast/base/processes';
import type { Target } from '@holdfast/client';
import { findAppFolder } from '@holdfast/machine/drills';
import { connectionOptions } from '@holdfast/mariadb';
import { DatabaseWatch } from '@holdfast/mariadb/activity';
import type { Load } from '../../load/load.ts';
import { prepareMachineTest, type TestedApplication } from '../../load/machine/tested-application.ts';
import type { StagePlan } from '../../load/messages.ts';
import type { LoadTestOptions } from '../../load/preconditions.ts';
import { withUsers, type VirtualUsersSetup } from '../../load/virtual-users.ts';
import { machineUse } from '../limit/machine-use.ts';
import type { StageObservation } from '../limit/name-limit.ts';
import { CAPACITY_WARNING, type LoadControl, type Measure } from '../measure.ts';

export async function withMeasurement(
  target: Target,
  options: LoadTestOptions,
  measure: Measure,
): Promise<void> {
  const { app, tested, scenario } = await prepareMachineTest(target, options, CAPACITY_WARNING);
  await withLoad({ ...target, scenario, tested }, (control) => measure(control, { app, scenario }));
}

/** Creates the virtual users, calls `measure`, and removes the users however it ends. */
export async function withLoad<Result>(
  setup: VirtualUsersSetup & { readonly tested: TestedApplication },
  measure: (control: LoadControl) => Promise<Result>,
): Promise<Result> {
  const { tested, interrupted } = setup;
  const { database } = tested;
  return withUsers(setup, async (load) => {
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
  parts: readonly ProcessGroup[],
): Promise<StageObservation> {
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

export async function reportFolder(target: Target): Promise<string> {
  return join((await findAppFolder(target)).state.root, 'capacity');
}
