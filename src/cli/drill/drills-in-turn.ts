/** Carries drills out, one after the other. */
import type { Drill } from '../../drill/drills.ts';
import type { Shown } from '../../drill/report.ts';
import { NothingToHarm, type DrillPlace } from './drill-harm.ts';
import { oneDrill } from './one-drill.ts';
import { print } from '../output.ts';

export interface DrillsResult {
  readonly shown: readonly Shown[];
  readonly skipped: readonly { readonly name: string; readonly reason: string }[];
}

/** @param tell is called after each. */
export async function inTurn(
  drills: readonly Drill[],
  place: DrillPlace,
  tell: (shown: Shown) => void,
): Promise<DrillsResult> {
  const [shown, skipped] = [[] as Shown[], [] as DrillsResult['skipped'][number][]];
  for (const drill of drills)
    try {
      const one = await oneDrill(drill, place);
      tell(one);
      shown.push(one);
      // Of an application that is not whole nothing more can be said.
      if (one.outcome.notBack !== undefined) break;
    } catch (error) {
      if (!(error instanceof NothingToHarm) || drills.length === 1) throw error;
      skipped.push({ name: drill.name, reason: error.message });
      print(place.context, `  ${drill.name} is left out: ${error.message}`, 'stderr');
    }
  return { shown, skipped };
}
