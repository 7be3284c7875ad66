/** What the scenarios of the database share. */
import { Shared, sharedHoldfast } from '../../support/journey.ts';
import { ReplicatedApp } from '../../support/replicated-app.ts';

export const NAMESPACE = 'database';

export const singleServer = new Shared(async (resources) =>
  resources.use(await ReplicatedApp.start(await sharedHoldfast.get(), NAMESPACE)),
);

/** Returns an App with one server and an empty table `written`. `resources` makes it so again. */
export async function borrowSingleServer(resources: AsyncDisposableStack): Promise<ReplicatedApp> {
  const app = await singleServer.get();
  resources.defer(async () => {
    await app.become({ topology: 'single' });
    await app.verb('database', 'shell', '-e', 'DELETE FROM written');
  });
  return app;
}
