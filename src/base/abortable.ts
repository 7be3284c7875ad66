/** Waits for what takes no signal, but no longer than the signal allows. @throws its reason */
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
