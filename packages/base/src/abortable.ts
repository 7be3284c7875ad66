import { once } from 'node:events';
/**
 * Waits for a promise that takes no signal, but only until the signal is aborted.
 * @throws the signal's reason
 */
export async function abortable<T>(done: Promise<T>, signal: AbortSignal): Promise<T> {
  const { promise, reject } = Promise.withResolvers<never>();
  const giveUp = (): void => reject(signal.reason);
  if (signal.aborted) giveUp();
  signal.addEventListener('abort', giveUp, { once: true });
  try {
    return await Promise.race([promise, done]);
  } finally {
    signal.removeEventListener('abort', giveUp);
  }
}

export async function untilAborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
}
