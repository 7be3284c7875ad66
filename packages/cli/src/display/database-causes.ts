/**
 * Adds what only the database knows to a command's progress: who holds up a migration or a backup, and which statements a rolled-back
 * canary ran more slowly. It says nothing if the user may not ask, or the database does not respond.
 */
import { platformOf, targetFlags, type Target } from '@holdfast/client';
import type { LockWait } from '../operations/database/lock-waits.ts';
import type { AppStatus } from '@holdfast/engine/status';

/** The database is asked this often, and first when the work has lasted this long, in ms. */
const INTERVAL = 2_000;
const MOST_STATEMENTS = 3;

export async function lockWaits(target: Target): Promise<LockWait[]> {
  const { lockWaitsOf, topOf } = await import('../lazy/database-activity.ts');
  return platformOf(target)
    .activity(target)
    .then(topOf)
    .then(
      (top) => lockWaitsOf(top, targetFlags(target)),
      () => [],
    );
}

/** Returns the lines about the statements that are new or slower in the service's latest version. */
export async function slowerStatements(service: string, target: Target): Promise<string[]> {
  const { changedQueries, queriesOf } = await import('../lazy/database-activity.ts');
  const { changeLines } = await import('../database-activity.ts');
  const ranking = await platformOf(target)
    .activity(target)
    .then((access) => queriesOf(access, { service }))
    .catch(() => undefined);
  const changed = changedQueries(ranking?.queries ?? []).slice(0, MOST_STATEMENTS);
  if (changed.length === 0) return [];
  return [
    `${service}: these statements were new or slower in the canary; see: holdfast database queries${targetFlags(target)}`,
    ...changed.flatMap(changeLines),
  ];
}

/** Names each holder once, until it is disposed. */
export function tellOfLockWaits(
  target: Target,
  note: (text: string) => void,
  isDue = (): boolean => true,
): Disposable {
  const said = new Set<string>();
  const over = new AbortController();
  const quiet = {
    ...target,
    notify: () => undefined,
    interrupted: AbortSignal.any([target.interrupted, over.signal]),
  };
  const timer = setTimeout(() => void tell(), INTERVAL).unref();
  const tell = async (): Promise<void> => {
    for (const { key, text } of isDue() ? await lockWaits(quiet) : []) {
      if (!said.has(key) && !over.signal.aborted) note(text);
      said.add(key);
    }
    if (!over.signal.aborted) timer.refresh();
  };
  return {
    [Symbol.dispose]: () => {
      over.abort();
      clearTimeout(timer);
    },
  };
}

export function isMigrating({ migrations: { state, contract } }: AppStatus): boolean {
  return state === 'running' || state === 'retry' || contract?.state === 'running';
}

/** Returns the services whose canary was rolled back by its figures. */
export function failedCanaries({ services }: AppStatus): string[] {
  return services
    .filter(({ rollout, verdicts }) => rollout?.state === 'aborted' && verdicts?.at(-1)?.outcome === 'failed')
    .map(({ name }) => name);
}
