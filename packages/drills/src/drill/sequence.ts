/** Runs several drills one after the other. */
import type { Drill } from './drills.ts';
import { DrillNotApplicable } from './faults/fault.ts';
import type { DrillReport } from './report.ts';

export interface DrillsResult {
  readonly shown: readonly DrillReport[];
  readonly skipped: readonly { readonly name: string; readonly reason: string }[];
}

/**
 * @param carryOut throws DrillNotApplicable when the application has no target for the drill
 * @param tell is called for each drill that is skipped
 */
export async function runInSequence(
  drills: readonly Drill[],
  carryOut: (drill: Drill) => Promise<DrillReport>,
  tell: (text: string) => void,
): Promise<DrillsResult> {
  const shown = [] as DrillReport[];
  const skipped = [] as DrillsResult['skipped'][number][];
  const skip = ({ name }: Drill, reason: string): void => {
    skipped.push({ name, reason });
    tell(`  ${name} is left out: ${reason}`);
  };
  for (const drill of drills) {
    // Further drills would prove nothing on an application that has not recovered.
    const broken = shown.find(({ outcome }) => outcome.notBack !== undefined);
    try {
      if (drill.isDestructive && drills.length > 1)
        skip(drill, 'it destroys data, so it runs only by its name');
      else if (broken === undefined) shown.push(await carryOut(drill));
      else skip(drill, `the application may not be healthy after ${broken.drill.name}`);
    } catch (error) {
      if (!(error instanceof DrillNotApplicable) || drills.length === 1) throw error;
      skip(drill, error.message);
    }
  }
  return { shown, skipped };
}
