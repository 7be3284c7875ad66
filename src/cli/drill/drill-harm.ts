/** What a drill does to an application, wherever that runs, and what is the same on each platform. */
import { UserError } from '../../app/failure.ts';
import type { ApplicationControl } from '../../controller/control.ts';
import type { InstanceStatus, ServiceStatus, Status } from '../../controller/status.ts';
import type { Lease } from '../../database/replication/lease.ts';
import type { DrillName } from '../../drill/drills.ts';
import type { KilledMigrator } from '../../drill/killed-migrator.ts';
import type { Writes } from '../../drill/writes.ts';
import type { Shown } from '../../drill/report.ts';
import type { DrillLoad } from '../../drill/run-drill.ts';
import type { Ledger } from '../../ledger/client/ledger.ts';
import { whole, type Watched } from './drill-application.ts';
import { undoneBy } from './lease.ts';
import type { VerbContext } from '../verb.ts';

/** An application that is drilled. */
export interface DrillPlace extends Watched {
  readonly context: VerbContext;
  readonly load: DrillLoad;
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
  /** Whether the status tells of what came after it; a ready one may be from before. */
  readonly isNoticed?: (status: Status) => boolean;
  /** What it has seen itself, once it has acted. */
  readonly found?: Pick<Shown, 'moved' | 'lost'>;
}

/** The application has nothing of that kind. */
export class NothingToHarm extends UserError {}

/** Where the most would be lost: the one with the most sessions. @param isVictim whether it can be harmed */
export function victimOf<Victim extends InstanceStatus>(
  { services }: Status,
  isVictim: (instance: InstanceStatus) => instance is Victim,
): Victim {
  const candidates = services
    .toSorted((a, b) => Number(b.stateful) - Number(a.stateful) || b.ready - a.ready)
    .map(({ instances }) =>
      instances.filter(isVictim).toSorted((a, b) => (b.sessions ?? 0) - (a.sessions ?? 0)),
    );
  const victim = candidates.flat()[0];
  if (victim === undefined) throw new NothingToHarm('the application has no instance that is ready');
  return victim;
}

export function instancesOf({ services }: Status): readonly InstanceStatus[] {
  return services.flatMap(({ instances }) => instances);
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

export function scale(drilled: Drilled): Harm {
  const { status, control, options, context } = drilled;
  return {
    act: async () => {
      const changed = await scaled(status.services, control);
      if (changed === undefined)
        throw new NothingToHarm(
          'no service may have another number of instances; see "instances" in the file',
        );
      const { name, wanted } = changed;
      const lease = undoneBy(['scale', `${name}=${wanted}`, ...options], context.env);
      const { problem } = await whole(drilled);
      const code = await lease.undo();
      // On a cluster a status is ready only once the number is the one that was asked for here last.
      await control.scale({ [name]: wanted });
      return problem ?? (code === 0 ? undefined : `${name} can't be scaled back to ${wanted}`);
    },
  };
}

/** One more, or one less where there may not be more. @returns the service as it was; undefined when none may change */
async function scaled(
  services: readonly ServiceStatus[],
  control: ApplicationControl,
): Promise<ServiceStatus | undefined> {
  const inTurn = services.toSorted((a, b) => Number(b.stateful) - Number(a.stateful));
  const ways = [1, -1].flatMap((change) => inTurn.map((service) => ({ service, change })));
  for (const { service, change } of ways)
    try {
      await control.scale({ [service.name]: service.wanted + change });
      return service;
    } catch (error) {
      // Outside of what the file allows.
      if (!(error instanceof UserError)) throw error;
    }
  return undefined;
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
