/** Rotates the database's passwords and its servers' certificate without downtime. */
import { UserError } from '../../base/errors.ts';
import { pollUntil } from '../../base/poll.ts';
import type { AppStatus } from '../../controller/control.ts';
import type { AppClient, Target } from '../app-client.ts';

/**
 * The old passwords stay valid until no instance that uses them is left, so an interrupted rotation can be repeated.
 *
 * @param restart must restart the services and wait for them; it resolves with whether they became ready
 * @returns whether the old passwords are revoked
 */
export async function rotatePasswords(
  client: AppClient,
  restart: (services: readonly string[]) => Promise<boolean>,
  target: Target,
): Promise<boolean> {
  const status = await client.status();
  if (status === undefined || ['none', 'external'].includes(status.database.topology))
    throw new UserError(
      'this application has no database that Holdfast runs, so Holdfast does not know its passwords',
    );
  const passwords = await (await client.database()).passwords(status.database.topology);
  await passwords.begin();
  await passwords.use();
  const old = instancesIn(await client.status());
  if (!(await restart(status.services.map(({ name }) => name)))) return false;
  if (!(await untilDrained(old, client, target))) return false;
  await passwords.end();
  return true;
}

function instancesIn(status: AppStatus | undefined): string[] {
  const instances = (status?.services ?? []).flatMap((service) => service.instances);
  return instances.flatMap(({ id, state }) => (state === 'dead' ? [] : [id]));
}

/** Waits for the old instances, which keep serving their users while they drain. @returns false when interrupted */
async function untilDrained(
  old: readonly string[],
  client: AppClient,
  { interrupted, notify }: Target,
): Promise<boolean> {
  let reported = '';
  const areGone = async (): Promise<boolean> => {
    const present = instancesIn(await client.status());
    const left = old.filter((id) => present.includes(id)).join(', ');
    if (left !== '' && left !== reported) notify(`Waiting for the users of ${left} to leave`);
    reported = left;
    return left === '';
  };
  return (
    !interrupted.aborted &&
    (await pollUntil(areGone, { interval: client.pace, signal: interrupted })) === true
  );
}
