/** A Galera donor rejects schema changes at the end of a clone or base backup, before they have done anything. */
import { pollUntil } from '@holdfast/base';
import { isPausedByCopy } from './server-error.ts';

/** This outlasts a pause, because a donor that pauses for more than 15 s is restarted. */
const WAIT = { interval: 200, timeout: 20_000 };

export async function retryWhilePaused(change: () => Promise<unknown>): Promise<void> {
  let refusal: unknown;
  const attempt = async (): Promise<boolean> => {
    try {
      await change();
      return true;
    } catch (error) {
      if (!isPausedByCopy(error)) throw error;
      refusal = error;
      return false;
    }
  };
  if (!(await pollUntil(attempt, WAIT))) throw refusal;
}
