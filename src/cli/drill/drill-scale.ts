/** A service gets another number of instances, and then the one that it had. */
import { UserError } from '../../base/errors.ts';
import { counted } from '../../base/format.ts';
import type { ServiceStatus, Status } from '../../controller/status.ts';
import { whole } from './drill-application.ts';
import { allAreReady, NothingToHarm, type Drilled, type Harm } from './drill-harm.ts';
import { undoneAfter, undoneBy, type Lease } from './lease.ts';
import { unevenTables } from './uneven-tables.ts';

/** @param leaseBy makes the lease of a verb */
export function scale(drilled: Drilled, leaseBy = undoneBy): Harm {
  const { app, control } = drilled;
  const uneven: string[] = [];
  return {
    act: async () => {
      const { service, count, lease } = await scaled(drilled, leaseBy);
      const { name, wanted } = service;
      const changed = async (): Promise<string | undefined> => {
        const { status, problem } = await whole(drilled);
        if (status === undefined || problem !== undefined) return problem;
        uneven.push(...unevenTables(app, status));
        return hasChanged(service, status) ? undefined : `${name} did not get ${counted(count, 'instance')}`;
      };
      const problem = await undoneAfter(lease, changed, `${name} can't be scaled back to ${wanted}`);
      // On a cluster a status is ready only once the controller has heard of the number that was asked for here last.
      await control.scale({ [name]: wanted });
      return problem;
    },
    // A cluster is ready already while the pod that was too many still ends.
    isNoticed: allAreReady,
    wrongAtRest: (status) => [...new Set([...uneven, ...unevenTables(app, status)])],
  };
}

function hasChanged({ name, ready }: ServiceStatus, { services }: Status): boolean {
  return services.some((now) => now.name === name && now.ready !== ready);
}

interface Scaled {
  /** As it was. */
  readonly service: ServiceStatus;
  readonly count: number;
  readonly lease: Lease;
}

/** One more, or one less where no service may have more. @throws NothingToHarm */
async function scaled(
  { status, control, options, context }: Drilled,
  leaseBy: typeof undoneBy,
): Promise<Scaled> {
  const inTurn = status.services.toSorted((a, b) => Number(b.stateful) - Number(a.stateful));
  const ways = [1, -1].flatMap((change) =>
    inTurn.map((service) => ({ service, count: service.wanted + change })),
  );
  for (const { service, count } of ways) {
    // First, since this process may be killed at any moment.
    const lease = leaseBy(['scale', `${service.name}=${service.wanted}`, ...options], context.env);
    try {
      await control.scale({ [service.name]: count });
      return { service, count, lease };
    } catch (error) {
      if (!(error instanceof UserError)) {
        await lease.undo();
        throw error;
      }
      // Outside of what the file allows.
      lease.drop();
    }
  }
  throw new NothingToHarm('no service may have another number of instances; see "instances" in the file');
}
