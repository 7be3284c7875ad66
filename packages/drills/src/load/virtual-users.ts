/** Runs the virtual users of an application, and makes sure that nothing of them is left afterwards. */
import { availableParallelism } from 'node:os';
import { ownProgram } from '@holdfast/base/processes';
import { Load } from './load.ts';
import { withData } from './prepared-data.ts';
import type { Scenario } from './scenario/scenario.ts';

/** One load process per this many CPUs is enough, because sending a request costs far less than serving it. */
const CPUS_PER_PROCESS = 4;

/** The application's URL, and the database in which the users are created. The database URL contains a password. */
export interface LoadTarget {
  readonly url: string;
  readonly database?: { readonly writer: string };
}

export interface VirtualUsersSetup {
  readonly scenario: Scenario;
  readonly tested: LoadTarget;
  /** `interrupted` stops the load in order, and `hurried` stops it at once. */
  readonly interrupted: AbortSignal;
  readonly hurried: AbortSignal;
  /** Receives progress messages. */
  readonly notify: (message: string) => void;
}

/** Calls `work` once the users exist in the database. However it ends, they are logged out and removed. */
export async function withUsers<Result>(
  setup: VirtualUsersSetup,
  work: (load: Load) => Promise<Result>,
): Promise<Result> {
  const { scenario, tested, interrupted, hurried } = setup;
  if (scenario.note !== undefined) setup.notify(scenario.note);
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
      await ended(load, setup);
    }
  });
}

/** A second Ctrl-C does not wait for the users to log out. */
async function ended(load: Load, setup: VirtualUsersSetup): Promise<void> {
  const { hurried } = setup;
  const close = (): void => void load.close();
  hurried.addEventListener('abort', close);
  try {
    if (!hurried.aborted) await leave(load, setup);
  } catch (error) {
    if (!hurried.aborted) throw error;
  } finally {
    hurried.removeEventListener('abort', close);
    await load.close();
  }
}

async function leave(load: Load, setup: VirtualUsersSetup): Promise<void> {
  if (!load.hasUsers || setup.scenario.end.length === 0) return;
  setup.notify(`logging the users out; Ctrl-C ${setup.interrupted.aborted ? 'again' : 'twice'} to hurry`);
  const problems = await load.endUsers();
  if (problems.length > 0) setup.notify(`not all users could leave: ${problems.join('; ')}`);
}

function startLoad(scenario: Scenario, url: string): Load {
  const parts = Math.max(1, Math.floor(availableParallelism() / CPUS_PER_PROCESS));
  const program = { program: ownProgram, args: ['capacity', '--load'] };
  return Load.start(program, { scenario, url, parts, seed: Date.now() % 1_000_000_000 });
}
