import type { AppStatus } from '@holdfast/engine/status';
import { AWAITS_INITIAL_DATA } from '@holdfast/mariadb/tables';

/** The plan names this wait only once the database is ready, and never on a replica site. */
export function awaitsInitialData(status: AppStatus | undefined): boolean {
  return status?.waiting.some(({ reason }) => reason === AWAITS_INITIAL_DATA) === true;
}
