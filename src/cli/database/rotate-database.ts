/** `database rotate`: other passwords for the accounts of the database, and another certificate for its servers, while all runs. */
import { UserError } from '../../base/errors.ts';
import { sleep } from '../../base/sleep.ts';
import type { ApplicationControl, ShownStatus } from '../../controller/control.ts';
import { change } from '../change.ts';
import type { ChangingPasswords } from './changing-passwords.ts';
import { EXIT_FAILED, print, printJson } from '../output.ts';
import type { CommonOptions, VerbContext } from '../verb.ts';
import { controlOf, placeOf, requireRunning } from '../verb-context.ts';

/** @returns 1 when not every service could be started anew: then the passwords from before hold as well, and it can be repeated */
export async function rotateDatabase(options: CommonOptions, context: VerbContext): Promise<number> {
  const control = await controlOf(options, context);
  const status = await control.status().catch(requireRunning(options, context));
  if (status === undefined || ['none', 'external'].includes(status.database.topology))
    throw new UserError('Holdfast runs no database of this application, so it does not know its passwords');
  const passwords = await passwordsOf(status.database.topology, options, context);
  await passwords.begin();
  await passwords.use();
  const old = instancesIn(await control.status());
  const services = status.services.map(({ name }) => name);
  const ask = (running: ApplicationControl): Promise<ShownStatus | undefined> =>
    restartAll(running, services);
  const code = await change({ ...options, json: false, wait: true }, context, { ask });
  // Whatever is still there may have the passwords from before.
  if (code !== 0 || !(await haveLeft(old, control, context))) {
    print(
      context,
      'The passwords from before hold as well until you say it again: holdfast database rotate',
      'stderr',
    );
    return EXIT_FAILED;
  }
  await passwords.end();
  if (options.json === true) printJson(context, { rotated: true });
  else print(context, 'The database has other passwords now, and those from before hold no more.');
  return 0;
}

function instancesIn(status: ShownStatus | undefined): string[] {
  const instances = (status?.services ?? []).flatMap((service) => service.instances);
  return instances.flatMap(({ id, state }) => (state === 'dead' ? [] : [id]));
}

/**
 * Waits for the old instances, which keep serving their users while they drain.
 * @returns false when interrupted
 */
async function haveLeft(
  old: readonly string[],
  control: ApplicationControl,
  context: VerbContext,
): Promise<boolean> {
  let told = '';
  while (!context.interrupted.aborted) {
    const present = instancesIn(await control.status());
    const left = old.filter((id) => present.includes(id)).join(', ');
    if (left === '') return true;
    if (told !== left) print(context, `Waits until the users of ${left} are gone`, 'stderr');
    told = left;
    await sleep(control.pace, context.interrupted);
  }
  return false;
}

async function passwordsOf(
  topology: string,
  options: CommonOptions,
  context: VerbContext,
): Promise<ChangingPasswords> {
  if (options.context !== undefined)
    return (await import('./cluster-passwords.ts')).clusterPasswords(options, context);
  const { MachinePasswords } = await import('./machine-passwords.ts');
  const { state } = await placeOf(options, context);
  return new MachinePasswords({
    state,
    topology,
    signal: context.interrupted,
  });
}

async function restartAll(
  control: ApplicationControl,
  services: readonly string[],
): Promise<ShownStatus | undefined> {
  let status = await control.status();
  for (const service of services) status = await control.restart(service);
  return status;
}
