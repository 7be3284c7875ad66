/** Stores the events of the timeline as Kubernetes Events, and reads them back. */
import { HISTORY_SPAN, type RestoreEvent, type Status, type TimelineEvent } from '@holdfast/engine/status';
import {
  IN_A_SWITCHOVER,
  primaryOf,
  statusChanges,
  type Change,
  type LastPrimary,
} from '@holdfast/engine/watchers';
import type { KubeObject } from '@holdfast/kube';
import type { AppEvent } from './events.ts';

export type { LastPrimary };

/** Returns the Events about changes that no step of the controller reports, and updates `last`. */
export function timelineEvents(
  before: Partial<Status> = {},
  now: Partial<Status> = {},
  last: LastPrimary = {},
): AppEvent[] {
  const as = (about: Omit<AppEvent, 'note'>, changes: readonly Change[]): AppEvent[] =>
    changes.map(({ part, text }) => ({ ...about, note: `${part}: ${text}` }));
  last.id = primaryOf(before.database) ?? last.id;
  const found = statusChanges(before, now, last);
  return [
    ...as({ reason: 'InstancesChanged', action: 'Scale', type: 'Normal' }, found.scalings),
    ...as({ reason: 'ServerDown', action: 'Run', type: 'Warning' }, found.serversDown),
    ...as({ reason: 'PrimaryChanged', action: 'Replicate', type: 'Normal' }, found.primaryChanges),
    ...as({ reason: 'MaintenanceChanged', action: 'Maintain', type: 'Normal' }, found.maintenance),
    ...as({ reason: 'Crashed', action: 'Run', type: 'Warning' }, found.crashes),
    ...as({ reason: 'MigrationFailed', action: 'Migrate', type: 'Warning' }, found.failedMigrations),
  ];
}

export function restoreEvent({ kind, part, text }: RestoreEvent): AppEvent {
  const about = { action: 'Restore', note: `${part}: ${text}` };
  return kind === 'restore'
    ? { ...about, reason: 'Restored', type: 'Normal' }
    : { ...about, reason: 'RestoreFailed', type: 'Warning' };
}

export interface StoredEvent extends KubeObject {
  readonly eventTime?: string | null;
  readonly reason?: string;
  readonly note?: string;
}

/** The reasons that belong on the timeline. Without a `part` here, the note starts with it. */
const REASONS = new Map<string, { readonly kind: TimelineEvent['kind']; readonly part?: string }>([
  ['InForce', { kind: 'release', part: 'application' }],
  ['Canary', { kind: 'release' }],
  ['RolledBack', { kind: 'rollback', part: 'application' }],
  ['Migrating', { kind: 'migration', part: 'migrations' }],
  ['Contracting', { kind: 'migration', part: 'migrations' }],
  ['MigrationFailed', { kind: 'failed-migration' }],
  ['Restored', { kind: 'restore' }],
  ['RestoreFailed', { kind: 'failed-restore' }],
  ['InstancesChanged', { kind: 'scaling' }],
  ['PrimaryChanged', { kind: 'failover' }],
  ['ServerDown', { kind: 'server-down' }],
  ['MaintenanceChanged', { kind: 'maintenance' }],
  ['Crashed', { kind: 'crash' }],
  ['SessionsLost', { kind: 'session-loss' }],
]);

/** Returns the timeline of the hour before `now`, from the Events of an App. */
export function timelineOf(events: readonly StoredEvent[], now: number): TimelineEvent[] {
  return events
    .flatMap(({ eventTime, reason = '', note = '' }): TimelineEvent[] => {
      const known = REASONS.get(reason);
      const at = Date.parse(eventTime ?? '');
      if (known === undefined || !(at > now - HISTORY_SPAN)) return [];
      if (known.part !== undefined) return [{ at, kind: known.kind, part: known.part, text: note }];
      const [part = '', ...text] = note.split(': ');
      const kind = known.kind === 'failover' && note.endsWith(IN_A_SWITCHOVER) ? 'switchover' : known.kind;
      return [{ at, kind, part, text: text.join(': ') }];
    })
    .toSorted((one, other) => one.at - other.at);
}
