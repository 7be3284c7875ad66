/** Explains why a new controller would change the application, and what to do about it. Pure. */
import { isDeepStrictEqual } from 'node:util';
import type { App } from '../../app/model.ts';
import { shellVariables } from '../../client/machine/shell-values.ts';
import type { PhasePlan } from '../../controller/phase.ts';
import { describeStep, componentOfStep } from '../../platform/step.ts';

const RESTART_COMMANDS = 'holdfast down, then holdfast up --detach';

export interface ControllerStart {
  /** The application as the file defines it now. */
  readonly app: App;
  /** The active version, as it is stored. */
  readonly active: App | undefined;
  /** The environment that the running controller was started with. */
  readonly shell: Readonly<Record<string, string>>;
}

export function changeByStart({ app, active, shell }: ControllerStart): string | undefined {
  if (!isDeepStrictEqual(JSON.parse(JSON.stringify(app)), active))
    return 'the file has changes that another controller would apply; do that first: holdfast up';
  const missing = shellVariables(app).filter((name) => shell[name] === undefined);
  if (missing.length === 0) return undefined;
  return `another controller would lack ${missing.join(', ')}, which this one got after its start; restart the application: ${RESTART_COMMANDS}`;
}

/** @param phases what `up` would do with the running controller's original environment */
export function changeByPlan(phases: readonly PhasePlan[]): string | undefined {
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
