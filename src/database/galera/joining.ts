/** A server that joins waits long for a cluster that has ended meanwhile, and nobody can begin again beside it. */
import { sleep } from '../../base/sleep.ts';
import type { GaleraMemberParts } from './member-parts.ts';

/** In ms. */
const TIMING = {
  look: 50,
  /** A cluster that nobody has a part in for so long has ended. */
  vanished: 2_000,
} as const;

/**
 * Ends the server if it waits for nobody.
 * @param started settles when it has joined, or can't
 * @returns whether it was ended for that
 */
export async function endedInVain(
  { others, ask, clock, server, log }: GaleraMemberParts,
  started: Promise<void>,
): Promise<boolean> {
  const over = new AbortController();
  const ended = started.catch(() => undefined).finally(() => over.abort());
  let seenAt = clock();
  while (!over.signal.aborted && clock() - seenAt < TIMING.vanished) {
    await sleep(TIMING.look, over.signal);
    const states = await Promise.all(others.map(ask));
    // Who does not answer may have a part in it.
    if (states.some((state) => state?.galera?.isPart !== false)) seenAt = clock();
  }
  if (over.signal.aborted) return false;
  log('ends its server: there is no cluster any more that it could join');
  server.process.kill();
  await ended;
  return true;
}
