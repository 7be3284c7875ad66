/** The recorded processes that run, and whose they are: records are copied along with their folder. Only looks. */
import { findMarked, isAlive } from '../../base/process-identity.ts';
import { isMissing } from '../../base/files.ts';
import { readRecords, type ProcessRecord } from './process-record.ts';
import { isCopy } from './state-identity.ts';
import type { StateFolder } from './state-folder.ts';
import { whoseProcess, type Whose } from './whose-process.ts';

export interface LivingRecord {
  readonly record: ProcessRecord;
  readonly pid: number;
  readonly whose: Whose;
}

export async function livingRecords(state: StateFolder): Promise<LivingRecord[]> {
  const records = await readRecords(state.processes).catch((error: unknown) => {
    if (isMissing(error)) return [];
    throw error;
  });
  const living = records.flatMap((record) => {
    // Without an identity: the controller was killed before it could note what it had just started.
    const found = record.identity ?? findMarked(record.mark).find(({ leads }) => leads);
    return found !== undefined && isAlive(found) ? [{ record, pid: found.pid }] : [];
  });
  const seen = living.map((one) => ({ ...one, whose: whoseProcess(one.pid, state, true) }));
  // One that hides where it stands is whose the others are, or else whose the folder is.
  const known = seen.find(({ whose }) => whose !== 'unknown')?.whose;
  const hidden = known ?? ((await isCopy(state)) ? 'elsewhere' : 'here');
  return seen.map((one) => ({ ...one, whose: one.whose === 'unknown' ? hidden : one.whose }));
}
