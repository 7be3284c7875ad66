/** What a server says of the Galera cluster that it is in. Pure. */
import { parsePosition, type Position } from './position.ts';

export interface GroupStatus {
  /** It is connected with the majority; it may lack writes yet. */
  readonly isConnected: boolean;
  /** It has its part in the cluster, and answers questions. */
  readonly isPart: boolean;
  /** It has what the others have; not while it gives one of them a copy. */
  readonly isSynced: boolean;
  readonly isDonor: boolean;
  readonly position: Position | undefined;
  /** The same, as its data says it; on the disk once the log of the engine is flushed. */
  readonly kept: Position | undefined;
  /** How many transactions it has sent to the cluster since its start. */
  readonly replicated: number;
  /** The first write that it can still hand on by itself. */
  readonly keptFrom: number;
  /**
   * Counted since its start: how often it asked the others to wait for it, for how long the cluster waited for anybody, in ms, and
   * its writes that were undone for those of others.
   */
  readonly pauses: number;
  readonly pausedFor: number;
  readonly conflicts: number;
  /** It has asked the others to wait, and they still do. One such pause may last through many looks. */
  readonly isPausing: boolean;
}

/** @param values of `SHOW GLOBAL STATUS LIKE 'wsrep%'` by name */
export function groupStatus(values: ReadonlyMap<string, string>): GroupStatus {
  const text = (name: string): string => values.get(`wsrep_${name}`) ?? '';
  const isConnected = text('cluster_status') === 'Primary';
  const isPart = isConnected && text('ready') === 'ON';
  const state = text('local_state_comment');
  const position = parsePosition(`${text('cluster_state_uuid')}:${text('last_committed')}`);
  return {
    isConnected,
    isPart,
    isSynced: isPart && state === 'Synced',
    isDonor: isPart && /^(?:Donor|Joined)/.test(state),
    position,
    // Earlier releases, such as 11.4.5, don't tell. Without any position the cluster would begin anew after a crash, with any data.
    kept: values.has('wsrep_se_checkpoint') ? parsePosition(text('se_checkpoint')) : position,
    replicated: Number(text('replicated')),
    keptFrom: Number(text('local_cached_downto')),
    pauses: Number(text('flow_control_sent')),
    pausedFor: Number(text('flow_control_paused_ns')) / 1_000_000,
    conflicts: Number(text('local_cert_failures')) + Number(text('local_bf_aborts')),
    isPausing: text('flow_control_requested') === 'true',
  };
}

/** Short pauses are usual; this share of the time users notice. */
const MUCH = 0.1;

/** What users notice of a member, by what has changed in the last `during` ms; undefined while all is well. */
export function trouble(before: GroupStatus, now: GroupStatus, during: number): string | undefined {
  if (!now.isConnected)
    return 'it has lost the majority of the servers, and answers nothing until it has found it again';
  if (now.conflicts > before.conflicts)
    return (
      'transactions were undone because another server had changed the same rows (error 1213): ' +
      'write at DATABASE_URL only, and repeat them'
    );
  const hasPaused = before.isPausing || now.pauses > before.pauses;
  if (hasPaused && now.pausedFor - before.pausedFor > MUCH * during)
    return 'it applies writes slower than they come, and all writes wait for it (flow control)';
  return undefined;
}
