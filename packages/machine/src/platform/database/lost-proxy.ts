/** Describes a database whose servers work, while a proxy in front of them does not. Pure. */
import type { DatabaseObservation } from '@holdfast/engine/platform';
import { PROCESSES } from '@holdfast/engine/status';
import type { ProcessRecord } from '../processes/process-record.ts';

/** A proxy's first start, and a stop that Holdfast has asked for, are no problem. */
export function withoutProxy(
  id: 'sql-proxy' | 'database-proxy',
  record: Pick<ProcessRecord, 'exit' | 'lastExit' | 'stoppingSince'> | undefined,
): Pick<DatabaseObservation, 'state' | 'problem' | 'lostProxy'> {
  const exit = record?.exit ?? record?.lastExit;
  if (exit === undefined || record?.stoppingSince !== undefined) return { state: 'starting' };
  return { state: 'starting', lostProxy: id, problem: `${PROCESSES[id].title} has exited (${exit})` };
}
