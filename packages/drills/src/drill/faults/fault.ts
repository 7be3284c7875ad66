/** The interface of a fault, and the faults that are the same on both platforms. */
import { UserError } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import type { InstanceStatus, Status } from '@holdfast/engine/status';
import type { Ledger } from '@holdfast/ledger/client';
import type { DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import type { App } from '@holdfast/spec';
import type { DrillName } from '../drills.ts';
import type { PolledApplication } from '../health.ts';
import type { KilledMigrator } from '../killed-migrator.ts';
import type { DrillReport } from '../report.ts';
import type { DrillLoad } from '../timeline.ts';
import type { Writes } from '../writes.ts';
import type { FirstProblem } from '../first-problem.ts';

/** Everything that a drill needs from the platform. */
export interface DrillEnvironment extends PolledApplication {
  readonly target: Target;
  readonly app: App;
  readonly load: DrillLoad;
  /** The names of the scenario's steps. */
  readonly steps: readonly string[];
  /** How long the load runs before the fault and after the recovery, in ms. */
  readonly calm: number;
  /** The flags with which an undo command finds the same application. */
  readonly options: readonly string[];
  /** @throws DrillNotApplicable */
  readonly faultFor: (name: DrillName, drilled: ActiveDrill) => Fault | Promise<Fault>;
  /** Reads the lease of a database with several servers. */
  readonly lease: () => Promise<DatabaseLease>;
  /** Makes the standby the primary. */
  readonly switchover: () => Promise<unknown>;
  /** Connects to the application's ledger. */
  readonly ledger: () => Promise<Ledger>;
  /** Work that runs where the database is reachable. Absent without a database. */
  readonly database?: {
    readonly newWrites: () => Writes;
    readonly killMigrator: () => Promise<KilledMigrator>;
  };
}

/** A healthy application under load, just before the fault. */
export interface ActiveDrill extends DrillEnvironment {
  /** The full status before the fault. */
  readonly status: Status;
  /** The numbered writes that run during a database or ledger drill. */
  readonly writes?: Writes;
}

export interface Fault {
  /** The instances, services or components that the status must name first. The default is what the drill writes to. */
  readonly victims?: readonly string[];
  /** What `status` has said about a fault that the controller cannot report, available after `act`. */
  readonly firstProblem?: () => FirstProblem;
  /** Injects the fault. Resolves once the victim is unreachable, or with a description of what went wrong. */
  readonly act: () => Promise<string | undefined>;
  /** Waits for the part of the recovery that the status does not show. Resolves with what did not recover. */
  readonly recover?: () => Promise<string | undefined>;
  /** Cleans up once the result is known. Resolves with a note for the user, if there is one. */
  readonly finish?: (hasPassed: boolean) => Promise<string | undefined>;
  /** Whether the status already reflects the fault. A `ready` status may still be from before it. */
  readonly isNoticed?: (status: Status) => boolean;
  /** What the fault itself has observed, available after `act`. */
  readonly found?: Pick<DrillReport, 'moved' | 'lost'>;
  /** Returns the promises that are broken in the status after the recovery. */
  readonly wrongAtRest?: (status: Status) => readonly string[];
}

/** The application has no component that this drill could target. */
export class DrillNotApplicable extends UserError {}

/**
 * Picks the instance whose loss would hurt most: the one with the most sessions and, among equals, one that has a
 * route. Pure.
 * @param isVictim whether the fault can be injected into an instance
 */
export function victimOf<Victim extends InstanceStatus>(
  { status, app }: { readonly status: Pick<Status, 'services'>; readonly app: Pick<App, 'routes'> },
  isVictim: (instance: InstanceStatus) => instance is Victim,
): Victim {
  const candidates = status.services.flatMap(({ name, stateful, ready, instances }) => {
    const isRouted = app.routes.some(({ service }) => service === name);
    return instances.filter(isVictim).map((instance) => {
      const { sessions = 0, address } = instance;
      return { instance, ranks: [sessions, isRouted, stateful, address !== '', ready].map(Number) };
    });
  });
  const victim = candidates.toSorted(
    (a, b) => b.ranks.map((rank, at) => rank - (a.ranks[at] ?? 0)).find((more) => more !== 0) ?? 0,
  )[0]?.instance;
  if (victim === undefined) throw new DrillNotApplicable('the application has no instance that is ready');
  return victim;
}

export function instancesOf({ services }: Status): readonly InstanceStatus[] {
  return services.flatMap(({ instances }) => instances);
}

/** Whether no instance is starting or draining. */
export function allAreReady(status: Status): boolean {
  return instancesOf(status).every(({ state }) => state === 'ready');
}

export function restart({ status, control }: ActiveDrill): Fault {
  const before = new Set(instancesOf(status).map(({ incarnation }) => incarnation));
  return {
    victims: status.services.map(({ name }) => name),
    act: async () => {
      for (const { name } of status.services) await control.restart(name);
      return undefined;
    },
    isNoticed: (now) => instancesOf(now).every(({ incarnation }) => !before.has(incarnation)),
  };
}

/**
 * Resolves once the faults are injected and writes are acknowledged again, or with a description of what went wrong.
 */
export async function untilWritten(
  faults: readonly Promise<string | undefined>[],
  { writes, interrupted }: ActiveDrill,
): Promise<string | undefined> {
  const problem = (await Promise.all(faults)).find((one) => one !== undefined);
  return (
    problem ?? ((await writes?.next(interrupted)) === true ? undefined : 'no write is acknowledged any more')
  );
}
