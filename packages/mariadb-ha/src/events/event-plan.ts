/**
 * Decides how the members keep scheduled events running on exactly one server. MariaDB stores a replicated event as
 * SLAVESIDE_DISABLED, whether it was enabled or disabled where it was created. So each member copies the true status from the others,
 * and a failover neither stops an enabled event nor starts a disabled one. Pure.
 */
import { qualifiedName, quotedName } from '@holdfast/mariadb/sql';
import type { MemberState } from '../cluster/member.ts';

export type EventStatus = 'ENABLED' | 'DISABLED' | 'SLAVESIDE_DISABLED';

export interface StoredEvent {
  readonly database: string;
  readonly name: string;
  /** When it was last created or altered, in seconds since 1970. This is the same on every server that has applied that statement. */
  readonly modified: number;
  readonly status: EventStatus;
  /** A one-time event that is kept after its run (ON COMPLETION PRESERVE), and whose time has passed. */
  readonly isOver: boolean;
}

/**
 * Returns the status that an event should have here, or undefined if no member knows it for certain.
 * @param elsewhere the events of all other members
 */
export function statusOf(event: StoredEvent, elsewhere: readonly StoredEvent[]): EventStatus | undefined {
  if (event.status !== 'SLAVESIDE_DISABLED') return event.status;
  if (event.isOver) return 'DISABLED';
  const versions = elsewhere.filter(
    // A member of 0.5.0 names no database, and has only one.
    ({ database = event.database, name, modified }: Partial<StoredEvent>) =>
      database === event.database && name === event.name && modified === event.modified,
  );
  const known = new Set(
    versions.map(({ status }) => status).filter((status) => status !== 'SLAVESIDE_DISABLED'),
  );
  // After two changes in one second, a lagging member still reports the first.
  return known.size === 1 ? [...known][0] : undefined;
}

/**
 * Returns whether a new primary may start its scheduler. A former primary on replication can commit nothing. On Galera it can, for as
 * long as its server is in the cluster, so every server in the cluster must be accounted for.
 * @param others undefined for a member that does not respond
 */
export function mayStartScheduler(self: MemberState, others: readonly (MemberState | undefined)[]): boolean {
  if (self.galera === undefined) return true;
  const inCluster = others.filter((state) => state?.galera?.isPart === true);
  return (
    inCluster.every((state) => state?.runsEvents !== true) &&
    inCluster.length + 1 >= (self.galera.size ?? Infinity)
  );
}

/** Returns the name by which SQL finds the event from the main database. */
export function eventName({ database, name }: StoredEvent, main: string): string {
  return database === main ? quotedName(name) : qualifiedName({ schema: database, name });
}

/** @param name from `eventName` */
export function unknownStatusWarning(name: string): string {
  return (
    `the event ${name} does not run, because no server knows whether it is enabled: ` +
    `run ALTER EVENT ${name} ENABLE (or DISABLE)`
  );
}
