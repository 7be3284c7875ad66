/** Rotates the database's passwords and its servers' certificate without downtime. */
import { pollUntil, UserError } from '@holdfast/base';
import type { AppClient, Target } from '@holdfast/client';
import { loginOf } from '@holdfast/client/database';
import type { AppStatus, InstanceStatus } from '@holdfast/engine/status';
import { isDeclaredUser } from '@holdfast/mariadb/accounts';
import { hasDatabaseAccount } from '@holdfast/spec';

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
  const { services } = await client.definition();
  const spared = services.filter((service) => !hasDatabaseAccount(service)).map(({ name }) => name);
  const logsIn = ({ name }: { readonly name: string }): boolean => !spared.includes(name);
  await passwords.begin();
  await passwords.use();
  const old = instancesIn((await client.status())?.services.filter(logsIn));
  if (!(await restart(status.services.filter(logsIn).map(({ name }) => name)))) return false;
  if (!(await untilDrained(old, client, target))) return false;
  await passwords.end();
  return true;
}

/** Gives an account of `database.accounts` a new password, which ends its connections. No service restarts. */
export async function rotateLogin(client: AppClient, login: string): Promise<void> {
  const app = await client.definition();
  const { user } = loginOf(app, { login });
  if (!isDeclaredUser(user))
    throw new UserError(
      `${login} is not in database.accounts. To rotate the services' passwords, omit --login`,
    );
  const database = await client.database();
  // This fails unless the account exists.
  await database.url({ login });
  await (await database.passwords(app.database?.topology ?? 'none')).replace(user);
}

function instancesIn(services: AppStatus['services'] = []): InstanceStatus[] {
  return services.flatMap(({ instances }) => instances).filter(({ state }) => state !== 'dead');
}

/** Waits for the old instances, which keep serving their users while they drain. @returns false when interrupted */
async function untilDrained(
  old: readonly InstanceStatus[],
  client: AppClient,
  { interrupted, notify }: Target,
): Promise<boolean> {
  let reported = '';
  const areGone = async (): Promise<boolean> => {
    const present = instancesIn((await client.status())?.services);
    // An instance that is replaced in place passes its id on.
    const left = present
      .filter(({ id, incarnation }) => old.some((one) => one.id === id && one.incarnation === incarnation))
      .map(({ id }) => id)
      .join(', ');
    if (left !== '' && left !== reported) notify(`Waiting for the users of ${left} to leave`);
    reported = left;
    return left === '';
  };
  return (
    !interrupted.aborted &&
    (await pollUntil(areGone, { interval: client.pace, signal: interrupted })) === true
  );
}
