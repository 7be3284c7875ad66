/** Renders an application's objects as on a first deployment, with a context that a test may change. */
import { createHash } from 'node:crypto';
import { instanceCount } from '@holdfast/engine/watchers';
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import {
  foundationLayer,
  routerLayer,
  serviceLayer,
  revisionHashes,
  type RenderContext,
} from '../../src/platform/objects/application-objects.ts';
import type { Manifest, DesiredObject } from '../../src/platform/objects/manifest.ts';
import { combinedSet } from '@holdfast/engine/platform';
import { clusterMigrations } from '../../src/platform/objects/migration-sources.ts';
import { migrationJob } from '../../src/platform/objects/migration-job.ts';
import type { ClusterResolvedApp } from '../../src/platform/objects/resolved-app.ts';
import { routingStructure } from '../../src/platform/objects/routing-structure.ts';

export const NAMESPACE = 'team';
export const APP_UID = 'uid-of-the-app';
export const IMAGES = { holdfast: 'holdfast:1', database: 'holdfast-database:1', pullPolicy: 'IfNotPresent' };

/** An application with one of everything. */
export const FULL = {
  name: 'shop',
  services: {
    login: {
      image: 'login:1',
      env: { TOKEN: { generate: 32 }, MODE: { value: '1024' }, MAIL: { secret: 'mail', key: 'password' } },
      health: { ready: '/ready', live: '/live' },
      stateful: { key: { header: 'x-user' }, drain: '30s' },
      resources: { cpu: '250m', memory: '256Mi' },
    },
    pages: {
      image: 'pages:1',
      env: { TOKEN: { service: 'login', key: 'TOKEN' } },
      instances: { min: 2, max: 5, cpu: '70%', memory: '80%' },
    },
  },
  routes: { '/login': 'login', '/': 'pages' },
  router: { instances: 3, ingress: { host: 'shop.example', tls: 'shop-tls', class: 'nginx' } },
  database: { topology: 'single', storage: '2Gi', resources: { cpu: '1', memory: '1Gi' } },
  migrations: { image: 'migrations:1' },
  ledger: { store: 'database' },
} as const;

export function surroundings(over: Partial<RenderContext> = {}): RenderContext {
  let made = 0;
  return {
    namespace: NAMESPACE,
    owner: {
      apiVersion: 'holdfast.dev/v1alpha1',
      kind: 'App',
      name: 'shop',
      uid: APP_UID,
      controller: true,
      blockOwnerDeletion: true,
    },
    images: IMAGES,
    deleteData: false,
    restarts: {},
    count: (service) => instanceCount(service, {}),
    secret: () => undefined,
    isActive: true,
    configMap: () => undefined,
    deployed: () => undefined,
    random: (bytes) => {
      made += 1;
      return createHash('sha512').update(String(made)).digest('base64url').slice(0, bytes);
    },
    certificate: () => 'the certificate of the group',
    members: [],
    ...over,
  };
}

export function prepared(app: App, over: Partial<RenderContext> = {}): ClusterResolvedApp {
  const around = surroundings(over);
  const migrationSet = combinedSet(clusterMigrations(app).filter(({ files }) => files !== undefined));
  return {
    app,
    objects: [...foundationLayer(app, around), ...serviceLayer(app, around), ...routerLayer(app, around)],
    templates: revisionHashes(app, around),
    structure: routingStructure(app, around.namespace).generation,
    ...(migrationSet === undefined ? {} : { migrationSet }),
  };
}

/** Every object, the Job of the migrations among them. */
export function rendered(spec: object, over: Partial<RenderContext> = {}): Manifest[] {
  const app = appFromData(spec);
  const { namespace, owner, images } = surroundings(over);
  const jobs = clusterMigrations(app).flatMap(({ files, ...database }) =>
    (['everything', 'contract'] as const).flatMap((extent) =>
      files === undefined ? [] : migrationJob({ app, database, files, images, namespace, owner, extent }),
    ),
  );
  return [...prepared(app, over).objects.map(({ manifest }: DesiredObject) => manifest), ...jobs];
}

export interface PodTemplate {
  readonly metadata: {
    readonly labels: Record<string, string>;
    readonly annotations?: Record<string, string>;
  };
  readonly spec: Readonly<Record<string, unknown>>;
}

/** The pod templates among objects, by `KIND NAME`. */
export function podTemplates(objects: readonly Manifest[]): Map<string, PodTemplate> {
  return new Map(
    objects.flatMap(({ kind, metadata, spec }) => {
      const { template } = (spec ?? {}) as { template?: PodTemplate };
      return template === undefined ? [] : [[`${kind} ${metadata.name}`, template] as const];
    }),
  );
}
