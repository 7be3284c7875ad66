/** Compares the definitions of all tables, views, routines, triggers and events of the primary with those of another server. */
import { OperationError } from '../../base/errors.ts';
import { sleep } from '../../base/sleep.ts';
import { differingObjects } from '../compare/read-objects.ts';
import type { Difference } from './comparison-status.ts';
import type { OwnCopy } from './own-copy.ts';
import type { Ask } from './questions.ts';

/** An object differs only if neither server's definition changes in this many readings, this many ms apart. */
const READINGS = 3;
const PAUSE = 300;
const MOST_READINGS = 10;

/** @throws if a server fails, or the schema keeps changing */
export async function compareDefinitions(
  own: OwnCopy,
  { id, ask }: { readonly id: string; readonly ask: Ask },
  signal: AbortSignal,
): Promise<Difference[]> {
  let suspects: Set<string> | undefined;
  let [last, unchanged] = ['', 0];
  for (let reading = 0; reading < MOST_READINGS && !signal.aborted; reading += 1) {
    const mine = new Map(await own.ask({ ask: 'definitions', position: '' }));
    const theirs = new Map(await ask({ ask: 'definitions', position: await own.position() }));
    suspects = new Set(differingObjects(mine, theirs).filter((name) => suspects?.has(name) ?? true));
    const now = JSON.stringify([...suspects].map((name) => [name, mine.get(name), theirs.get(name)]));
    [last, unchanged] = [now, now === last ? unchanged + 1 : 1];
    if (suspects.size === 0 || unchanged === READINGS)
      return [...suspects].map((table) => ({ server: id, table, kind: 'definition' }));
    await sleep(PAUSE, signal);
  }
  throw new OperationError('the schema keeps changing');
}
