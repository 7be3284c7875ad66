import { sleep } from '@holdfast/base';

/** Waits `ms`. Unlike `sleepOrThrow`, it rejects with the signal's own reason, which callers of the client rely on. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  await sleep(ms, signal);
  signal?.throwIfAborted();
}
