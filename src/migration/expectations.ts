/** Looks up the shadow's prediction for each pending statement, while the dry run may still be in progress. */

import type { Statement } from './migration-set.ts';
import type { ForeseenSteps } from './shadow/foresight.ts';
import type { Rehearsed, Step } from './shadow/rehearsal.ts';

export class Expectations {
  readonly #indexes: ReadonlyMap<Statement, number>;
  readonly #steps: ForeseenSteps | undefined;

  /** @param pending the statements that were predicted, in order */
  constructor(pending: readonly Step[], steps: ForeseenSteps | undefined) {
    this.#indexes = new Map(pending.map(({ statement }, index) => [statement, index]));
    this.#steps = steps;
  }

  /** Returns the prediction if it is already available. */
  known(statement: Statement): Rehearsed | undefined {
    const index = this.#indexes.get(statement);
    return index === undefined ? undefined : told(this.#steps?.known(index));
  }

  /** Waits until the dry run has reached the statement. */
  async of(statement: Statement): Promise<Rehearsed | undefined> {
    const index = this.#indexes.get(statement);
    return index === undefined ? undefined : told(await this.#steps?.at(index));
  }
}

/** A dry run with an unknown outcome predicts nothing. */
function told(step: Rehearsed | undefined): Rehearsed | undefined {
  return step?.after === undefined ? undefined : step;
}
