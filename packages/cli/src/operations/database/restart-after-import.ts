/** Replaces the instances after an import, because they may have cached the data that it replaced. */
import { OperationError, pollUntil } from '@holdfast/base';
import { describeProblems, type AppClient, type Target } from '@holdfast/client';
import { databaseNamesOf, mainDatabaseName, servicesWithAccount } from '@holdfast/spec';
import { isDecided } from '../readiness.ts';

/** Returns the services to restart. One that speaks TCP, such as a cache, may keep its only copy of something in memory. */
export async function databaseClients(client: AppClient, database?: string): Promise<string[]> {
  const app = await client.definition();
  const replaced = database ?? mainDatabaseName(app);
  return servicesWithAccount(app)
    .filter((service) => service.isTcp !== true && databaseNamesOf(app, service).includes(replaced))
    .map(({ name }) => name);
}

/** The longest wait, in ms. A stateful instance may drain for longer, which goes on by itself. */
const TIMEOUT = 600_000;

/** @throws OperationError unless the application is ready afterwards */
export async function restartAndWait(
  client: AppClient,
  services: readonly string[],
  target: Target,
): Promise<void> {
  target.notify(`restarting ${services.join(', ')}`);
  for (const service of services) await client.restart(service);
  await pollUntil(
    async () => {
      const status = await client.status();
      return status !== undefined && isDecided(status);
    },
    { interval: client.pace, timeout: TIMEOUT, signal: target.interrupted },
  );
  const status = await client.status();
  if (status?.state !== 'ready')
    throw new OperationError(
      status === undefined ? 'the controller is starting' : describeProblems(status, target),
    );
}
