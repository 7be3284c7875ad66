/**
 * Stops a joining server whose cluster has disappeared. It would wait for a long time, and no member can bootstrap
 * while it runs.
 */
import { sleep } from '../../base/sleep.ts';
import type { GaleraMemberParts } from './member-parts.ts';

/** All values are in ms. */
const TIMING = {
  look: 50,
  /** The cluster counts as gone when no member has been in it for this long. */
  vanished: 2_000,
} as const;

/**
 * Kills the server if there is no cluster left to join.
 * @param started settles when the server has joined or failed
 * @returns whether the server was killed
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
    // A member that does not respond may still be in the cluster.
    if (states.some((state) => state?.galera?.isPart !== false)) seenAt = clock();
  }
  if (over.signal.aborted) return false;
  log('ends its server: there is no cluster any more that it could join');
  server.process.kill();
  await ended;
  return true;
}
