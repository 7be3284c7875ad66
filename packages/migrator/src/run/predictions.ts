/** Looks up the shadow's prediction for each pending statement, while the dry run may still be in progress. */

import type { Statement } from '../files/migration-set.ts';
import type { PredictedSteps } from '../shadow/prediction.ts';
import type { DryRunStep, MigrationStep } from '../shadow/dry-run.ts';

export class Predictions {
  readonly #indexes: ReadonlyMap<Statement, number>;
  readonly #steps: PredictedSteps | undefined;

  /** @param pending the statements that were predicted, in order */
  constructor(pending: readonly MigrationStep[], steps: PredictedSteps | undefined) {
    this.#indexes = new Map(pending.map(({ statement }, index) => [statement, index]));
    this.#steps = steps;
  }

  /** Returns the prediction if it is already available. */
  known(statement: Statement): DryRunStep | undefined {
    const index = this.#indexes.get(statement);
    return index === undefined ? undefined : usablePrediction(this.#steps?.known(index));
  }

  /** Waits until the dry run has reached the statement. */
  async of(statement: Statement): Promise<DryRunStep | undefined> {
    const index = this.#indexes.get(statement);
    return index === undefined ? undefined : usablePrediction(await this.#steps?.at(index));
  }
}

/** A dry run with an unknown outcome predicts nothing. */
function usablePrediction(step: DryRunStep | undefined): DryRunStep | undefined {
  return step?.after === undefined ? undefined : step;
}
