/** Finds an application's running processes, whether or not its controller is running. It changes nothing. */
import { livingRecords, type LivingRecord } from './living-records.ts';
import type { StateFolder } from './state-folder.ts';

/** Returns the running processes that this state folder has records of and owns. */
export async function survivors(state: StateFolder): Promise<LivingRecord[]> {
  return (await livingRecords(state)).filter(({ whose }) => whose === 'here');
}
