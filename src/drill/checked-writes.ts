/** What has become of a drill's own writes, as its report tells it. */
import { messageOf } from '../base/errors.ts';
import { counted } from '../base/format.ts';
import { Interrupted } from '../load/interrupted.ts';
import type { Drill } from './drills.ts';
import type { Shown } from './report.ts';
import { unlessInterrupted, type Writes } from './writes.ts';

/** Writes that can't be checked fail the drill, whose other findings are still told. @throws Interrupted */
export async function checkedWrites(
  { writesTo }: Pick<Drill, 'writesTo'>,
  writes: Pick<Writes, 'count' | 'lost'> | undefined,
  signal: AbortSignal,
): Promise<Pick<Shown, 'lost' | 'wrong' | 'writes'>> {
  if (writes === undefined) return { lost: [], wrong: [] };
  try {
    const { length } = await unlessInterrupted(writes.lost(signal), signal);
    const words = `${length} of ${counted(writes.count, 'write')} that the ${writesTo} had acknowledged`;
    return { lost: length === 0 ? [] : [words], wrong: [], writes: writes.count };
  } catch (error) {
    if (signal.aborted) throw new Interrupted();
    return { lost: [], wrong: [`the writes to the ${writesTo} could not be checked: ${messageOf(error)}`] };
  }
}
