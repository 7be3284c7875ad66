/** What a connection says so that its reads, on a Galera cluster, have all that any other server has committed before. */
import { errorCode } from '../base/errors.ts';
export const SYNCED_READS = 'SET SESSION wsrep_sync_wait = 1';

/** A server that cannot be part of a Galera cluster does not know the setting, and needs none. */
export function isWithoutGalera(error: unknown): boolean {
  return errorCode(error) === 'ER_UNKNOWN_SYSTEM_VARIABLE';
}
