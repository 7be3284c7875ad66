/** What the scenarios of the example share. */
import { buildImages } from '../../support/cluster.ts';
import { Community } from '../../support/community.ts';
import { migrationsWithMembers } from '../../support/example.ts';
import { CONTROLLER_NAMESPACE, install, type Holdfast } from '../../support/holdfast.ts';
import { Shared, sharedHoldfast } from '../../support/journey.ts';
import { logInAtEveryRouter } from '../../support/members.ts';
import { startRegistry, type Registry } from '../../support/registry.ts';

export const PULL_SECRET = 'registry';

const example = new Shared(async (resources) => {
  const holdfast = await sharedHoldfast.get();
  const app = resources.use(await Community.in(holdfast, 'example', await migrationsWithMembers()));
  await app.apply(({ services, database }) => {
    services.login.stateful.drain = '5s';
    services.community.instances = { min: 2, max: 2 };
    database['memory'] = '32Mi';
  });
  await app.ready();
  // The first Ready is the one that could come too early, and no scenario sees it.
  await logInAtEveryRouter(app);
  return app;
});

/** Returns the example, which has two instances of each service and one database server. `resources` restores its spec. */
export async function borrowExample(resources: AsyncDisposableStack): Promise<Community> {
  const app = await example.get();
  resources.use(app.keepSpec());
  return app;
}

/** A registry that wants a login and has every image. The controller runs from it, and names its images in pods. */
export const privateRegistry = new Shared(async (resources) => {
  const holdfast = await sharedHoldfast.get();
  const { login, community, migrations, holdfast: program, database } = await buildImages();
  const registry = resources.use(
    await startRegistry(holdfast, { login, community, migrations, holdfast: program, database }),
  );
  await storeLogin(holdfast, registry, CONTROLLER_NAMESPACE);
  resources.defer(() => install(holdfast));
  await install(holdfast, {
    values: {
      image: { repository: `${registry.host}/holdfast`, tag: '1' },
      databaseImage: { repository: `${registry.host}/database`, tag: '1' },
      imagePullSecrets: [{ name: PULL_SECRET }],
    },
  });
  return registry;
});

export async function storeLogin(
  { client }: Holdfast,
  { login }: Registry,
  namespace: string,
): Promise<void> {
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: PULL_SECRET, namespace },
    type: 'kubernetes.io/dockerconfigjson',
    stringData: { '.dockerconfigjson': login },
  };
  await client.apply(secret);
}
