/** The `scale` drill changes a service's instance count and then restores it. */
import { UserError } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import type { ServiceStatus, Status } from '@holdfast/engine/status';
import { untilHealthy } from '../health.ts';
import { allAreReady, DrillNotApplicable, type ActiveDrill, type Fault } from './fault.ts';
import { registerUndo, withUndo, type UndoCommand } from './undo.ts';
import { unevenTables } from './uneven-tables.ts';

/** @param undoWith registers the command that undoes the fault */
export function scale(drilled: ActiveDrill, undoWith = registerUndo): Fault {
  const { app, control } = drilled;
  const uneven: string[] = [];
  return {
    victims: drilled.status.services.map(({ name }) => name),
    act: async () => {
      const { service, count, undo } = await scaled(drilled, undoWith);
      const { name, wanted } = service;
      const changed = async (): Promise<string | undefined> => {
        const { status, problem } = await untilHealthy(drilled);
        if (status === undefined || problem !== undefined) return problem;
        uneven.push(...unevenTables(app, status));
        return hasChanged(service, status) ? undefined : `${name} did not get ${counted(count, 'instance')}`;
      };
      const problem = await withUndo(undo, changed, `${name} can't be scaled back to ${wanted}`);
      // On a cluster the status is `ready` only once the controller has seen the count that this client requested last.
      await control.scale({ [name]: wanted });
      return problem;
    },
    // A cluster already reports `ready` while the surplus pod is still terminating.
    isNoticed: allAreReady,
    wrongAtRest: (status) => [...new Set([...uneven, ...unevenTables(app, status)])],
  };
}

function hasChanged({ name, ready }: ServiceStatus, { services }: Status): boolean {
  return services.some((now) => now.name === name && now.ready !== ready);
}

interface Scaled {
  /** The service before it was scaled. */
  readonly service: ServiceStatus;
  readonly count: number;
  readonly undo: UndoCommand;
}

/**
 * Adds one instance, or removes one if no service may grow.
 * @throws DrillNotApplicable
 */
async function scaled(
  { status, control, options, target }: ActiveDrill,
  undoWith: typeof registerUndo,
): Promise<Scaled> {
  const inTurn = status.services.toSorted((a, b) => Number(b.stateful) - Number(a.stateful));
  const ways = [1, -1].flatMap((change) =>
    inTurn.map((service) => ({ service, count: service.wanted + change })),
  );
  for (const { service, count } of ways) {
    // The undo is registered first, because this process may be killed at any moment.
    const undo = undoWith(['scale', `${service.name}=${service.wanted}`, ...options], target.env);
    try {
      await control.scale({ [service.name]: count });
      return { service, count, undo };
    } catch (error) {
      if (!(error instanceof UserError)) {
        await undo.run();
        throw error;
      }
      // The count is outside the bounds in the file.
      undo.drop();
    }
  }
  throw new DrillNotApplicable(
    'no service may have another number of instances; see "instances" in the file',
  );
}
