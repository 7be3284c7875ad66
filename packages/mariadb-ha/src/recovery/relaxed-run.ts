/**
 * Decides what a replica's data is worth after a run in which it did not flush its commits. Pure.
 *
 * A crash of the host loses an arbitrary tail of the redo log, and another of the binary log. `gtid_slave_pos` is a row in each
 * transaction, so it says what InnoDB has. The binary log may be ahead of it or behind it, and must not be trusted. A boot id does not
 * reveal every such loss, as with a snapshot of the running volume, so the positions are compared after any unclean stop.
 */
import * as z from 'zod';
import { sequenceOf, writerOf } from '../replication/gtid.ts';

/** It is on the disk before the first commit that is not flushed, and until all are. */
export const relaxedRunSchema = z.object({
  /** A single server or Galera may have used the data since, which gives it another history. */
  history: z.string(),
  boot: z.string(),
  /** The sequence number of a flushed transaction, and the fingerprint of the tables when no later one had changed them. */
  sequence: z.int(),
  tables: z.string(),
  /** It applied without parallel workers, so it can have no gap (see find-gap.ts). */
  hasSingleThread: z.boolean(),
  /** A verdict is kept, because the server's next run changes what it was based on. */
  damage: z.string().optional(),
});

export type RelaxedRun = z.infer<typeof relaxedRunSchema>;

/** The state of the data after MariaDB's own crash recovery. */
export interface RecoveredData extends Pick<RelaxedRun, 'boot' | 'tables'> {
  readonly serverId: number;
  /** `gtid_slave_pos` and `gtid_binlog_pos`. */
  readonly applied: string;
  readonly logged: string;
}

export type RelaxedVerdict = 'intact' | 'wrong-log' | { readonly damage: string };

export function judgeRelaxedRun(run: RelaxedRun, data: RecoveredData): RelaxedVerdict {
  const ahead = sequenceOf(data.logged) - sequenceOf(data.applied);
  if (run.damage !== undefined) return { damage: run.damage };
  // A new binary log would hide them.
  if (ahead > 0 && writerOf(data.logged) === data.serverId) return { damage: 'it has errant transactions' };
  if (data.tables === run.tables) return ahead === 0 ? 'intact' : 'wrong-log';
  // A schema change is no transaction, so its position is stored after it. Only a complete binary log says whether it ran.
  return data.boot === run.boot && [0, 1].includes(ahead)
    ? 'intact'
    : { damage: 'its host crashed during a schema change, whose outcome is unknown' };
}

/**
 * Returns the `gtid_binlog_state` for a new binary log that begins after `applied`. The last GTIDs of earlier primaries stay, because
 * they tell another member's old transactions from errant ones.
 */
export function stateAfter(applied: string, state: string): string {
  const earlier = state
    .split(',')
    .filter((gtid) => writerOf(gtid) !== writerOf(applied) && sequenceOf(gtid) < sequenceOf(applied))
    .filter((gtid) => gtid.startsWith('0-'));
  return [...earlier, applied].join(',');
}
