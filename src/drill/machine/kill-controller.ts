/**
 * The `kill-controller` drill on a machine kills the controller and starts a new one with the old one's original
 * environment. That start is an `up`, and it must change nothing. Values that later `up` commands took from their
 * shells are known only to the running controller, so the drill checks this first.
 */
import { loadApp } from '../../app/load.ts';
import { messageOf, UserError } from '../../base/errors.ts';
import { sleep } from '../../base/sleep.ts';
import { shellValues } from '../../client/machine/shell-values.ts';
import type { MachineControl } from '../../controller/control.ts';
import { holderOf, type StartedProcess } from '../../platform/machine/state/lock-holder.ts';
import { fileStateStore } from '../../platform/machine/state/file-state-store.ts';
import type { StateFolder } from '../../platform/machine/state/state-folder.ts';
import { DrillNotApplicable, type ActiveDrill, type Fault } from '../faults/fault.ts';
import { registerUndo } from '../faults/undo.ts';
import { changeByPlan, changeByStart } from './restart-change.ts';
import { judgeWithoutController, type FirstProblem } from '../first-problem.ts';
import { connect } from '../../client/connect.ts';

/** How long the application runs without a controller, in ms. */
const WITHOUT_CONTROLLER = 3_000;

export interface ControlledApp {
  readonly file: string;
  readonly folder: string;
  readonly state: StateFolder;
  readonly control: MachineControl;
}

/** @throws DrillNotApplicable */
export async function killController(app: ControlledApp, { options, target }: ActiveDrill): Promise<Fault> {
  await replaceable(app);
  let found: FirstProblem = {};
  return {
    firstProblem: () => found,
    act: async () => {
      // The check is repeated, because the load has run for a while since the first one.
      const controller = await replaceable(app);
      const undo = registerUndo(['up', '--detach', ...options], controller.env);
      process.kill(controller.pid, 'SIGKILL');
      await sleep(WITHOUT_CONTROLLER, target.interrupted);
      const judged = await judgeWithoutController(connect(target).then((client) => client.inspect()));
      // systemd may have started the next controller already.
      if (holderOf(app.state.lock) === undefined) found = judged;
      return (await undo.run()) === 0 ? undefined : 'no other controller could be started: holdfast up';
    },
  };
}

/**
 * Returns the controller's process, provided that a new controller would change nothing.
 * @throws DrillNotApplicable
 */
async function replaceable(app: ControlledApp): Promise<StartedProcess> {
  const controller = holderOf(app.state.lock);
  if (controller?.command.includes('controller') !== true)
    throw new DrillNotApplicable(
      'its controller runs in a terminal: stop it there, and start it with holdfast up --detach',
    );
  const change = await changeBy(controller.env, app).catch((error: unknown) => {
    if (error instanceof UserError) return `no other controller could be started: ${messageOf(error)}`;
    throw error;
  });
  if (change !== undefined) throw new DrillNotApplicable(change);
  return controller;
}

async function changeBy(
  shell: StartedProcess['env'],
  { file, folder, state, control }: ControlledApp,
): Promise<string | undefined> {
  const { app } = await loadApp(file, folder);
  const { active } = await fileStateStore(state).load();
  return (
    changeByStart({ app, active, shell }) ?? changeByPlan(await control.preview(shellValues({ app, shell })))
  );
}
