/**
 * Renders the objects that the controller would create, without a cluster, for `holdfast render --objects`. Secret
 * values are left out. Pure.
 */
import { instanceCount } from '@holdfast/engine/watchers';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { adminUser, declaredUser, migratorOf, serviceUser } from '@holdfast/mariadb/accounts';
import { databasesOf, mainDatabaseName, type App } from '@holdfast/spec';
import { foundationLayer, routerLayer, serviceLayer, type RenderContext } from './application-objects.ts';
import { accountsSecret } from './database-objects.ts';
import { ownerOf, type Manifest } from './manifest.ts';
import { commandJob } from './command-job.ts';
import { migrationJob } from './migration-job.ts';
import { clusterMigrations } from './migration-sources.ts';
import { CONTROLLER_NAMESPACE } from './names.ts';
import type { Images } from './container-settings.ts';
import type { Secret } from '../observe/kinds.ts';

export interface OfflineRenderOptions {
  readonly namespace: string;
  readonly images: Images;
}

/** A placeholder for the UID that the cluster assigns. */
const UID = '00000000-0000-0000-0000-000000000000';

/**
 * Returns the objects in the order in which they are applied.
 * @throws UserError for a setting that a cluster does not support
 */
export function renderedObjects(app: App, { namespace, images }: OfflineRenderOptions): Manifest[] {
  const context = offlineContext(app, { namespace, images });
  const { owner } = context;
  const objects = [
    ...foundationLayer(app, context),
    ...serviceLayer(app, context),
    ...routerLayer(app, context),
  ];
  return [
    ...objects.map(({ manifest }) => manifest).map(withoutValues),
    ...clusterMigrations(app).map((database) => {
      const { files, command } = database;
      const about = { app, images, namespace, owner };
      return files === undefined
        ? commandJob({ ...about, command })
        : migrationJob({ ...about, database, files, extent: 'everything' });
    }),
  ];
}

function offlineContext(app: App, { namespace, images }: OfflineRenderOptions): RenderContext {
  return {
    namespace,
    images,
    owner: ownerOf({ ...RESOURCE_TYPES.App, metadata: { name: app.name, uid: UID } }),
    controllerNamespace: CONTROLLER_NAMESPACE,
    deleteData: false,
    restarts: {},
    count: (service) => instanceCount(service, {}),
    secret: (name) => (name === accountsSecret(app) ? accounts(app, name) : undefined),
    configMap: () => undefined,
    isActive: false,
    deployed: () => undefined,
    random: () => '',
    certificate: () => '',
    members: [],
  };
}

/** Stands in for the user's Secret, which is assumed to be complete. */
function accounts(app: App, name: string): Secret {
  const declared = (app.database?.topology === 'external' ? undefined : app.database?.accounts) ?? [];
  const users = [
    adminUser,
    ...databasesOf(app).map((one) => migratorOf(one.name, mainDatabaseName(app))),
    ...declared.map(declaredUser),
    ...app.services.map((service) => serviceUser(service.name)),
  ];
  const data = Object.fromEntries(users.map((user) => [user, '']));
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name }, data };
}

function withoutValues(object: Manifest): Manifest {
  if (object.kind !== 'Secret') return object;
  const data = (object['data'] ?? {}) as Readonly<Record<string, string>>;
  return { ...object, data: Object.fromEntries(Object.keys(data).map((key) => [key, ''])) };
}
