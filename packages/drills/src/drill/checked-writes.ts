/** Checks a drill's own writes after the fault, for its report. */
import { messageOf } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import { Interrupted } from '../load/interrupted.ts';
import type { Drill } from './drills.ts';
import type { DrillReport } from './report.ts';
import { unlessInterrupted, type Writes } from './writes.ts';

/**
 * Writes that cannot be checked fail the drill, but its other findings are still reported.
 * @throws Interrupted
 */
export async function checkedWrites(
  { writesTo, isPlanned }: Pick<Drill, 'writesTo' | 'isPlanned'>,
  writes: Pick<Writes, 'count' | 'failed' | 'isProxied' | 'lost'> | undefined,
  signal: AbortSignal,
): Promise<Pick<DrillReport, 'lost' | 'wrong' | 'writes' | 'failedWrites'>> {
  if (writes === undefined) return { lost: [], wrong: [] };
  try {
    const { length } = await unlessInterrupted(writes.lost(signal), signal);
    const words = `${length} of ${counted(writes.count, 'write')} that the ${writesTo} had acknowledged`;
    const { count, failed, isProxied } = writes;
    const wrong =
      isPlanned && isProxied && failed > 0
        ? [`${counted(failed, 'write')} through the SQL proxy failed`]
        : [];
    return { lost: length === 0 ? [] : [words], wrong, writes: count, failedWrites: failed };
  } catch (error) {
    if (signal.aborted) throw new Interrupted();
    return { lost: [], wrong: [`the writes to the ${writesTo} could not be checked: ${messageOf(error)}`] };
  }
}
