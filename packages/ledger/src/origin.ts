/**
 * The origin names one history of one log, and is also the name of its key: `ID.APP/LOG`. C2SP forbids two checkpoints with the
 * same origin that contradict each other, so a log gets a random ID whenever it has no earlier checkpoint to continue from.
 * Logs that were signed by version 0.2.0 have the origin `APP/LOG`.
 */
import { randomBytes } from 'node:crypto';

const ID_BYTES = 6;

export function newOrigin(app: string, log: string): string {
  return `${randomBytes(ID_BYTES).toString('hex')}.${app}/${log}`;
}

export function isOriginOf(origin: string, log: string): boolean {
  return origin.endsWith(`/${log}`);
}
