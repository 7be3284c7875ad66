/** Finds an application's running processes, whether or not its controller is running. It changes nothing. */
import { runningRecords, type RunningRecord } from './running-records.ts';
import type { StateFolder } from '../state/state-folder.ts';

/** Returns the running processes that this state folder has records of and owns. */
export async function ownRunningProcesses(state: StateFolder): Promise<RunningRecord[]> {
  return (await runningRecords(state)).filter(({ whose }) => whose === 'here');
}
