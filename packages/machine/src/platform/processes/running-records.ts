/**
 * Finds the recorded processes that are running, and which state folder each belongs to, since records are copied with
 * their folder. It changes nothing.
 */
import { unlessMissing } from '@holdfast/base/files';
import { findMarked, isAlive } from '@holdfast/base/processes';
import { readRecords, type ProcessRecord } from './process-record.ts';
import { isCopy } from '../state/state-identity.ts';
import type { StateFolder } from '../state/state-folder.ts';
import { ownerOfProcess, type ProcessOwner } from './process-owner.ts';

export interface RunningRecord {
  readonly record: ProcessRecord;
  readonly pid: number;
  readonly whose: ProcessOwner;
}

export async function runningRecords(state: StateFolder): Promise<RunningRecord[]> {
  const records = (await readRecords(state.processes).catch(unlessMissing)) ?? [];
  const living = records.flatMap((record) => {
    // A record has no identity if the controller was killed right after it started the process.
    const found = record.identity ?? findMarked(record.mark).find(({ leads }) => leads);
    return found !== undefined && isAlive(found) ? [{ record, pid: found.pid }] : [];
  });
  const seen = living.map((one) => ({ ...one, whose: ownerOfProcess(one.pid, state, true) }));
  // A process whose paths are hidden is assumed to belong with the others or, if there are none, with the folder's
  // origin.
  const known = seen.find(({ whose }) => whose !== 'unknown')?.whose;
  const hidden = known ?? ((await isCopy(state)) ? 'elsewhere' : 'here');
  return seen.map((one) => ({ ...one, whose: one.whose === 'unknown' ? hidden : one.whose }));
}
