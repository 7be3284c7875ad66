/** What a drill does to an application, wherever that runs, and what is the same on each platform. */
import { UserError } from '../../base/errors.ts';
import type { App } from '../../app/model.ts';
import type { InstanceStatus, Status } from '../../controller/status.ts';
import type { Lease } from '../../database/replication/lease.ts';
import type { DrillName } from '../../drill/drills.ts';
import type { KilledMigrator } from '../../drill/killed-migrator.ts';
import type { Writes } from '../../drill/writes.ts';
import type { Shown } from '../../drill/report.ts';
import type { DrillLoad } from '../../drill/run-drill.ts';
import type { Ledger } from '../../ledger/client/ledger.ts';
import type { Watched } from './drill-application.ts';
import type { VerbContext } from '../verb.ts';

/** An application that is drilled. */
export interface DrillPlace extends Watched {
  readonly context: VerbContext;
  readonly app: App;
  readonly load: DrillLoad;
  /** The names of the steps that its users take. */
  readonly steps: readonly string[];
  /** How long the load goes on before anything happens, and after everything is ready again; ms. */
  readonly calm: number;
  /** The options by which another verb finds the application. */
  readonly options: readonly string[];
  /** @throws NothingToHarm */
  readonly harmOf: (name: DrillName, drilled: Drilled) => Harm | Promise<Harm>;
  /** Of a database with several servers. */
  readonly lease: () => Promise<Lease>;
  /** Of an application that has one. */
  readonly ledger: () => Promise<Ledger>;
  /** What is done where its database can be reached, if it has one. */
  readonly database?: {
    readonly newWrites: () => Writes;
    readonly killMigrator: () => Promise<KilledMigrator>;
  };
}

/** An application that is whole, and has users. */
export interface Drilled extends DrillPlace {
  /** A full one. */
  readonly status: Status;
  /** Where the drill is about the database or the ledger; they go on. */
  readonly writes?: Writes;
}

export interface Harm {
  /** Resolves when nothing can reach any more what has died, or with what could not be done. */
  readonly act: () => Promise<string | undefined>;
  /** Waits for the part of the recovery that the status does not show. Resolves with what did not recover. */
  readonly recover?: () => Promise<string | undefined>;
  /** Cleans up once the result is known. Resolves with a note for the user, if there is one. */
  readonly finish?: (hasPassed: boolean) => Promise<string | undefined>;
  /** Whether the status tells of what came after it; a ready one may be from before. */
  readonly isNoticed?: (status: Status) => boolean;
  /** What it has seen itself, once it has acted. */
  readonly found?: Pick<Shown, 'moved' | 'lost'>;
  /** What is not as it is promised, by the status when all is ready again. */
  readonly wrongAtRest?: (status: Status) => readonly string[];
}

/** The application has nothing of that kind. */
export class NothingToHarm extends UserError {}

/**
 * Where the most would be lost: the one with the most sessions of all. Among equals one that users reach. Pure.
 * @param isVictim whether it can be harmed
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
  if (victim === undefined) throw new NothingToHarm('the application has no instance that is ready');
  return victim;
}

export function instancesOf({ services }: Status): readonly InstanceStatus[] {
  return services.flatMap(({ instances }) => instances);
}

/** No instance starts or leaves. */
export function allAreReady(status: Status): boolean {
  return instancesOf(status).every(({ state }) => state === 'ready');
}

export function restart({ status, control }: Drilled): Harm {
  const before = new Set(instancesOf(status).map(({ incarnation }) => incarnation));
  return {
    act: async () => {
      for (const { name } of status.services) await control.restart(name);
      return undefined;
    },
    isNoticed: (now) => instancesOf(now).every(({ incarnation }) => !before.has(incarnation)),
  };
}

/** Resolves when the faults are done and writes go on again, or with what went wrong. */
export async function untilWritten(
  faults: readonly Promise<string | undefined>[],
  { writes, interrupted }: Drilled,
): Promise<string | undefined> {
  const problem = (await Promise.all(faults)).find((one) => one !== undefined);
  return (
    problem ?? ((await writes?.next(interrupted)) === true ? undefined : 'no write is acknowledged any more')
  );
}
