/** The events of the last hour on a machine, derived from successive statuses. Pure. */
import { withoutQuotes } from '@holdfast/base/text';
import { HISTORY_SPAN, type Status, type TimelineEvent } from '@holdfast/engine/status';
import { statusChanges, sessionLosses, type Change, type LastPrimary } from '@holdfast/engine/watchers';

/** Bounds the memory while many instances are in a crash loop. The oldest crashes go first. */
const MAX_EVENTS = 500;

export interface Snapshot {
  readonly status: Status;
  /** The revision hash of each service in the active version. */
  readonly revisions: Readonly<Record<string, string>>;
}

export class Timeline {
  #events: readonly TimelineEvent[];
  #last: Snapshot | undefined;
  readonly #primary: LastPrimary = {};
  /** The number of applied migration files when it was last known. */
  #applied: number | undefined;
  /** The revision that each service had before its active one. */
  readonly #replaced = new Map<string, string>();

  /** @param events those that earlier controllers have recorded */
  constructor(events: readonly TimelineEvent[] = []) {
    this.#events = events;
  }

  /** @returns whether there are new events */
  observe(at: number, snapshot: Snapshot): boolean {
    const { status } = snapshot;
    const last = this.#last ?? snapshot;
    const found = statusChanges(this.#last?.status ?? {}, status, this.#primary);
    const changes = [
      ...this.#migrations(status),
      ...found.failedMigrations,
      ...this.#releases(last, snapshot),
      ...canarySteps(last.status, status),
      ...found.scalings,
      ...found.serversDown,
      ...found.primaryChanges,
      ...found.maintenance,
      ...found.crashes,
      ...sessionLosses(last.status.services, status.services),
      ...replicatedLosses(last.status, status),
    ];
    this.#last = snapshot;
    if (changes.length === 0) return false;
    const events = [
      ...this.events(at),
      ...changes.map((change) => ({ at, ...change, text: withoutQuotes(change.text) })),
    ];
    const oldest = new Set(
      events.filter(({ kind }) => kind === 'crash').slice(0, Math.max(0, events.length - MAX_EVENTS)),
    );
    this.#events = events.filter((event) => !oldest.has(event)).slice(-MAX_EVENTS);
    return true;
  }

  events(now: number): TimelineEvent[] {
    return this.#events.filter(({ at }) => at > now - HISTORY_SPAN);
  }

  /** Apart from a canary's, a rollback on a machine is a release that returns to the previous revision. */
  #releases(last: Snapshot, { revisions }: Snapshot): Change[] {
    return Object.entries(revisions).flatMap(([part, revision]): Change[] => {
      const was = Object.hasOwn(last.revisions, part) ? last.revisions[part] : undefined;
      if (was === revision) return [];
      if (was === undefined) return [{ kind: 'release', part, text: 'its first revision is rolled out' }];
      const isBack = this.#replaced.get(part) === revision;
      this.#replaced.set(part, was);
      return isBack
        ? [{ kind: 'rollback', part, text: 'its previous revision is rolled out again' }]
        : [{ kind: 'release', part, text: 'a new revision is rolled out' }];
    });
  }

  /** The count is only reliable after a complete run. The controller's first run has nothing to compare with. */
  #migrations({ migrations: { state, applied } }: Status): Change[] {
    if (state !== 'applied') return [];
    const added = applied - (this.#applied ?? applied);
    this.#applied = applied;
    const text = `applied ${added} ${added === 1 ? 'migration' : 'migrations'}`;
    return added > 0 ? [{ kind: 'migration', part: 'migrations', text }] : [];
  }
}

/** With handoff, the status reports the last loss itself. */
function replicatedLosses(before: Status, now: Status): Change[] {
  const known = new Map(before.services.map(({ name, lost }) => [name, lost?.epoch]));
  return now.services.flatMap(({ name, lost, copies }): Change[] => {
    if (lost === undefined || copies === undefined || lost.epoch === known.get(name)) return [];
    return [
      {
        kind: 'session-loss',
        part: name,
        text: `the sessions of ${lost.slots} slots are lost: ${lost.reason}`,
      },
    ];
  });
}

function canarySteps(before: Status, now: Status): Change[] {
  const known = new Map(before.services.map(({ name, rollout }) => [name, rollout]));
  return now.services.flatMap(({ name: part, rollout }): Change[] => {
    const { state, share } = known.get(part) ?? { share: 0 };
    if (rollout?.state === 'aborted')
      return state === 'aborted' ? [] : [{ kind: 'rollback', part, text: rollout.message }];
    return rollout === undefined || rollout.share === share
      ? []
      : [{ kind: 'release', part, text: `canary at ${rollout.share} %` }];
  });
}
