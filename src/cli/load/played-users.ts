/** Plays the users of an application, and sees to it that nothing of them is left. */
import { availableParallelism } from 'node:os';
import { Load } from '../../load/load.ts';
import { withData } from '../../load/prepared-data.ts';
import type { Scenario } from '../../load/scenario/scenario.ts';
import { ownProgram } from '../../base/own-program.ts';

/** One process makes load for this many processors: it is light beside what it asks for. */
const PROCESSORS_FOR_ONE = 4;

/** Where users reach the application, and the database that they are in; its URL holds a password. */
export interface PlayedPlace {
  readonly url: string;
  readonly database?: { readonly writer: string };
}

export interface UsersPlace {
  readonly scenario: Scenario;
  readonly tested: PlayedPlace;
  /** Aborted when it is to end, and when it is to end at once. */
  readonly interrupted: AbortSignal;
  readonly hurried: AbortSignal;
  /** Where people are told what goes on. */
  readonly stderr: { write(text: string): unknown };
}

/** Calls `work` with the users in the database, none of whom has started yet. However it ends, they leave. */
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
    // While the users were added to the database.
    if (interrupted.aborted) stop();
    try {
      return await work(load);
    } finally {
      interrupted.removeEventListener('abort', stop);
      await ended(load, place);
    }
  });
}

/** Whoever is in a hurry does not wait until every user has said that she goes. */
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
