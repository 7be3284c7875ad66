/** Runs the idempotent steps of `deploy` and `build`. */
import { messageOf, OperationError, UserError } from '@holdfast/base';
import type { Target } from '@holdfast/client';

export interface Step {
  readonly description: string;
  run(): Promise<unknown>;
}

/** Runs the steps in order. A failure names its step. */
export async function runSteps(steps: readonly Step[], { notify, interrupted }: Target): Promise<void> {
  for (const [index, step] of steps.entries()) {
    notify(`[${index + 1}/${steps.length}] ${step.description}`);
    try {
      await step.run();
      if (interrupted.aborted) throw new OperationError('interrupted');
    } catch (error) {
      const message = `cannot ${step.description}: ${messageOf(error)}\nRun the command again to resume.`;
      throw error instanceof UserError ? new UserError(message) : new OperationError(message);
    }
  }
}
