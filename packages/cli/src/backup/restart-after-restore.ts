/** Restarts the services whose memory may still have what a restore has undone. */
import { EXIT_FAILED, messageOf, OperationError, pollUntil } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import { connect, describeProblems, targetFlags, type AppClient, type Target } from '@holdfast/client';
import type { Restarts } from '@holdfast/client/backup';
import { longestRelease, type AppStatus, type ServiceStatus } from '@holdfast/engine/status';

/** How long a restart may take on top of what the file allows, in ms. */
const MARGIN_MS = 120_000;
/** An application that is failing and has begun no restart after this many ms cannot start instances. */
const BEGIN_MS = 30_000;

/** @returns 1 if an instance that was to be replaced is left */
export async function restartAfterRestore(
  { rolling, recreated, keepSessions }: Restarts,
  { isDeclined, migrationsHeld }: { readonly isDeclined: boolean; readonly migrationsHeld: boolean },
  target: Target,
  say: (text: string) => void,
): Promise<number> {
  const all = [...rolling, ...recreated];
  if (all.length === 0) return 0;
  const flags = targetFlags(target);
  // While the migrations are held, new instances would wait for the one that was undone, or fail without it.
  if (isDeclined || migrationsHeld) {
    say(
      describeLeftRunning(
        all,
        migrationsHeld ? 'Once the migrations are applied, restart' : 'Restart',
        flags,
      ),
    );
    return 0;
  }
  try {
    const client = await connect(target);
    // A canary keeps its old version's instances, so that it can go back to them.
    const canaries = ((await client.status())?.services ?? [])
      .filter(({ name, rollout }) => all.includes(name) && rollout?.preview !== undefined)
      .map(({ name }) => name);
    const without = (names: readonly string[]): string[] => names.filter((name) => !canaries.includes(name));
    if (canaries.length > 0) say(describeLeftRunning(canaries, 'Once the canary has ended, restart', flags));
    if (without(all).length === 0) return 0;
    target.notify(`restarting ${listed(without(all))}`);
    await replaceInstances(client, { rolling: without(rolling), recreated: without(recreated) }, target);
    say(`Restarted ${listed(without(all))}.`);
    for (const name of without(keepSessions))
      say(
        `The sessions of ${name} were handed off as they were. If they hold undone data, end them: holdfast restart ${name} --recreate${flags}`,
      );
    return 0;
  } catch (error) {
    target.notify(
      `The data is restored, but ${listed(all)} may still have the former data in memory. ${messageOf(error)}`,
    );
    return EXIT_FAILED;
  }
}

function describeLeftRunning(services: readonly string[], when: string, flags: string): string {
  const commands = services.map((name) => `holdfast restart ${name}${flags}`).join('; ');
  return `${listed(services)} kept running, and may still have the former data in memory. ${when} with: ${commands}`;
}

/** It waits for the instances and not for the application, which may have other problems. */
async function replaceInstances(
  client: AppClient,
  { rolling, recreated }: Pick<Restarts, 'rolling' | 'recreated'>,
  target: Target,
): Promise<void> {
  const isChosen = ({ name }: ServiceStatus): boolean => rolling.includes(name) || recreated.includes(name);
  const before = (await client.status())?.services.filter(isChosen) ?? [];
  const oldRuns = new Set(before.flatMap(({ instances }) => instances.map(({ incarnation }) => incarnation)));
  for (const name of rolling) await client.restart(name);
  for (const name of recreated) await client.restart(name, false, true);
  const isReplaced = ({ name, ready, wanted, instances }: ServiceStatus, { waiting }: AppStatus): boolean =>
    ready >= wanted &&
    waiting.every(({ part }) => part !== name && part !== 'router') &&
    instances.every(({ incarnation, state }) => !oldRuns.has(incarnation) || state === 'dead');
  const began = performance.now();
  const hasBegun = ({ instances }: ServiceStatus): boolean =>
    instances.some(({ incarnation, state }) => !oldRuns.has(incarnation) || state === 'leaving');
  let last: AppStatus | undefined;
  const outcome = await pollUntil(
    async () => {
      const status = await client.status();
      if (status === undefined) return false;
      last = status;
      const services = status.services.filter(isChosen);
      if (services.every((service) => isReplaced(service, status))) return 'replaced';
      const isLate = status.state === 'failing' && performance.now() - began > BEGIN_MS;
      if (isLate && !services.some(hasBegun)) return 'failed';
      const isNewFailure = ({ failed, state, incarnation }: ServiceStatus['instances'][number]): boolean =>
        failed && state !== 'ready' && !oldRuns.has(incarnation);
      return services.some(({ instances }) => instances.some(isNewFailure)) && 'failed';
    },
    {
      interval: client.pace,
      timeout: longestRelease(await client.definition()) + MARGIN_MS,
      signal: target.interrupted,
    },
  );
  if (outcome !== 'replaced')
    throw new OperationError(
      last === undefined ? 'The controller is starting.' : describeProblems(last, target),
    );
}
