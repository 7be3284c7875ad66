/** Runs the virtual users of an application, and makes sure that nothing of them is left afterwards. */
import { availableParallelism } from 'node:os';
import { Load } from '../../load/load.ts';
import { withData } from '../../load/prepared-data.ts';
import type { Scenario } from '../../load/scenario/scenario.ts';
import { ownProgram } from '../../base/own-program.ts';

/** One load process per this many CPUs is enough, because sending a request costs far less than serving it. */
const PROCESSORS_FOR_ONE = 4;

/** The application's URL, and the database in which the users are created. The database URL contains a password. */
export interface PlayedPlace {
  readonly url: string;
  readonly database?: { readonly writer: string };
}

export interface UsersPlace {
  readonly scenario: Scenario;
  readonly tested: PlayedPlace;
  /** `interrupted` stops the load in order, and `hurried` stops it at once. */
  readonly interrupted: AbortSignal;
  readonly hurried: AbortSignal;
  /** Receives progress messages. */
  readonly stderr: { write(text: string): unknown };
}

/** Calls `work` once the users exist in the database. However it ends, they are logged out and removed. */
export async function withUsers<Result>(
  place: UsersPlace,
  work: (load: Load) => Promise<Result>,
): Promise<Result> {
  const { scenario, tested, interrupted, hurried } = place;
  if (scenario.note !== undefined) tell(place, scenario.note);
  return withData(scenario.users, { url: tested.database?.writer, hurried }, async () => {
    const load = startLoad(scenario, tested.url);
    const stop = (): void => load.stop();
    interrupted.addEventListener('abort', stop);
    // The interrupt may have arrived while the users were being inserted.
    if (interrupted.aborted) stop();
    try {
      return await work(load);
    } finally {
      interrupted.removeEventListener('abort', stop);
      await ended(load, place);
    }
  });
}

/** A second Ctrl-C does not wait for the users to log out. */
async function ended(load: Load, place: UsersPlace): Promise<void> {
  const { hurried } = place;
  const close = (): void => void load.close();
  hurried.addEventListener('abort', close);
  try {
    if (!hurried.aborted) await leave(load, place);
  } catch (error) {
    if (!hurried.aborted) throw error;
  } finally {
    hurried.removeEventListener('abort', close);
    await load.close();
  }
}

async function leave(load: Load, place: UsersPlace): Promise<void> {
  if (!load.hasUsers || place.scenario.end.length === 0) return;
  tell(place, `users leave; Ctrl-C ${place.interrupted.aborted ? 'again' : 'twice'} to hurry`);
  const problems = await load.endUsers();
  if (problems.length > 0) tell(place, `not all users could leave: ${problems.join('; ')}`);
}

function tell({ stderr }: UsersPlace, text: string): void {
  stderr.write(`${text}\n`);
}

function startLoad(scenario: Scenario, url: string): Load {
  const parts = Math.max(1, Math.floor(availableParallelism() / PROCESSORS_FOR_ONE));
  const program = { program: ownProgram, args: ['capacity', '--load'] };
  return Load.start(program, { scenario, url, parts, seed: Date.now() % 1_000_000_000 });
}
