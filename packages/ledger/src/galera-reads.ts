/** Makes a connection's reads on Galera see everything that any server has already committed. */
import { errorCode } from '@holdfast/base';
export const SYNCED_READS = 'SET SESSION wsrep_sync_wait = 1';

/** A server built without Galera does not know the setting, and does not need it. */
export function isWithoutGalera(error: unknown): boolean {
  return errorCode(error) === 'ER_UNKNOWN_SYSTEM_VARIABLE';
}
