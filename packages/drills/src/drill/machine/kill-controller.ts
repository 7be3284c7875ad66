/**
 * The `kill-controller` drill on a machine kills the controller and starts a new one with the old one's original
 * environment. That start is an `up`, and it must change nothing. Values that later `up` commands took from their
 * shells are known only to the running controller, so the drill checks this first.
 */
import { isDeepStrictEqual } from 'node:util';
import { messageOf, sleep, UserError } from '@holdfast/base';
import { connect } from '@holdfast/client';
import type { PhasePlan } from '@holdfast/engine';
import { componentOfStep, describeStep } from '@holdfast/engine/platform';
import type { MachineControl } from '@holdfast/engine/status';
import {
  fileStateStore,
  holderOf,
  shellValues,
  shellVariables,
  type StartedProcess,
  type StateFolder,
} from '@holdfast/machine/drills';
import type { App } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import { DrillNotApplicable, type ActiveDrill, type Fault } from '../faults/fault.ts';
import { registerUndo } from '../faults/undo.ts';
import { judgeWithoutController, type FirstProblem } from '../first-problem.ts';

/** How long the application runs without a controller, in ms. */
const WITHOUT_CONTROLLER = 3_000;

export interface ControlledApp {
  readonly file: string;
  readonly folder: string;
  readonly state: StateFolder;
  readonly control: MachineControl;
}

const RESTART_COMMANDS = 'holdfast down, then holdfast up --detach';

interface ControllerStart {
  /** The application as the file defines it now. */
  readonly app: App;
  /** The active version, as it is stored. */
  readonly active: App | undefined;
  /** The environment that the running controller was started with. */
  readonly shell: Readonly<Record<string, string>>;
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

/** Explains why a new controller would change the application, and what to do about it. */
function changeByStart({ app, active, shell }: ControllerStart): string | undefined {
  if (!isDeepStrictEqual(JSON.parse(JSON.stringify(app)), active))
    return 'the file has changes that another controller would apply; do that first: holdfast up';
  const missing = shellVariables(app).filter((name) => shell[name] === undefined);
  if (missing.length === 0) return undefined;
  return `another controller would lack ${missing.join(', ')}, which this one got after its start; restart the application: ${RESTART_COMMANDS}`;
}

/** @param phases what `up` would do with the running controller's original environment */
function changeByPlan(phases: readonly PhasePlan[]): string | undefined {
  // Every `up` admits the file, even the active one, and any controller would apply a pending contract.
  const step = phases
    .flatMap(({ steps }) => steps)
    .find(({ kind }) => kind !== 'admit' && kind !== 'contract');
  if (step === undefined) return undefined;
  return (
    `another controller would change the application (${componentOfStep(step)}: ${describeStep(step)}). ` +
    `If a migration or a secret has changed: holdfast up. If a value of \`from\` has, since this one was started: ${RESTART_COMMANDS}`
  );
}
