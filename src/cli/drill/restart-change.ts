/** Why another controller would not go on where the running one is, with what to do about it. Pure. */
import { isDeepStrictEqual } from 'node:util';
import type { App } from '../../app/model.ts';
import type { PhasePlan } from '../../controller/phase.ts';
import { describeStep, partOf } from '../../platform/step.ts';
import { shellVariables } from '../shell-values.ts';

const START_ANEW = 'holdfast down, then holdfast up --detach';

export interface Start {
  /** What the file says. */
  readonly app: App;
  /** As it is stored. */
  readonly inForce: App | undefined;
  /** That the running controller was started with. */
  readonly shell: Readonly<Record<string, string>>;
}

export function changeByStart({ app, inForce, shell }: Start): string | undefined {
  if (!isDeepStrictEqual(JSON.parse(JSON.stringify(app)), inForce))
    return 'the file has changes that another controller would put in force; do that first: holdfast up';
  const missing = shellVariables(app).filter((name) => shell[name] === undefined);
  if (missing.length === 0) return undefined;
  return `another controller would lack ${missing.join(', ')}, which this one got after its start; start it anew: ${START_ANEW}`;
}

/** @param phases what `up` would do with the shell that the running controller was started with */
export function changeByPlan(phases: readonly PhasePlan[]): string | undefined {
  // Each `up` admits the file, also one that is in force; and a contract comes with any controller.
  const step = phases
    .flatMap(({ steps }) => steps)
    .find(({ kind }) => kind !== 'admit' && kind !== 'contract');
  if (step === undefined) return undefined;
  return (
    `another controller would change the application (${partOf(step)}: ${describeStep(step)}). ` +
    `If a migration or a secret has changed: holdfast up. If a value of \`from\` has, since this one was started: ${START_ANEW}`
  );
}
