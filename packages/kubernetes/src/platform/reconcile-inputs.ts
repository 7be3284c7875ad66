/** Assembles the platform and the state store for one reconciliation of one App. */
import { defined, UserError } from '@holdfast/base';
import type { Upkeep } from '@holdfast/engine/platform';
import type { LoadSampler } from '@holdfast/engine/watchers';
import { RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import { tlsSecrets, type App } from '@holdfast/spec';
import { claimOwnerSteps } from './volumes/volume-claims.ts';
import { agentSteps } from './volumes/plan-agents.ts';
import { applyUpkeep, type ClusterUpkeepStep } from './upkeep.ts';
import { backupNoteSteps } from './backup/backup-notes.ts';
import { ClusterPlatform, asStep } from './cluster-platform.ts';
import type { ClusterSessions } from './handoff/cluster-sessions.ts';
import type { ClusterView } from './cluster-view.ts';
import type { ConfirmedRouters } from './routers/confirmed-routers.ts';
import { hasOwnDatabase, recordSteps } from './database/cluster-record.ts';
import type { SingleAgents } from './database/single-agents.ts';
import { removedPasswordSteps } from './database/removed-passwords.ts';
import { growthSteps } from './database/volume-growth.ts';
import type { FillingVolumes } from './database/volume-watch.ts';
import { storageIn } from './volumes/volume-problems.ts';
import type { DatabaseUpgradeQueue } from './database/upgrade-queue.ts';
import { ConfigMapStateStore } from './state/config-map-state-store.ts';
import { asUnreachable, lostPodSteps } from './nodes/lost-pods.ts';
import { clusterWarnings } from './nodes/cluster-warnings.ts';
import { NO_VERDICTS, type NodeVerdicts } from './nodes/node-verdicts.ts';
import type { NodeWatch } from './nodes/node-watch.ts';
import { ownerOf } from './objects/manifest.ts';
import { databaseServers, namesOf, ANNOTATIONS } from './objects/names.ts';
import { issuedSecret } from './objects/router-ingress.ts';
import { userObjectsOf, type UserObjectRef } from './objects/user-objects.ts';
import type { PerApp } from './per-app.ts';
import type { Images } from './objects/container-settings.ts';
import type { AppObject, ConfigMap, Deployment, Node, Pod, Secret } from './observe/kinds.ts';
import type { ReconcileCache } from './reconcile-cache.ts';
import { jobReplacements, podRetries, refusedWorkloads } from './refused-pods.ts';
import type { ConnectRouters } from './routers/router-states.ts';
import type { UnreadyProbes } from './observe/unready-probes.ts';
import { hasHadAdditional } from './observe/observe-settings.ts';
import { initialDataSteps } from './database/initial-data-hold.ts';

export interface ReconcileInputs {
  readonly platform: ClusterPlatform;
  readonly store: ConfigMapStateStore;
  readonly latest: App | UserError;
  /** The steps for pods on dead nodes, the database's data record, the owners of claims, volume agents, the backup's notes, and refused pods. */
  readonly upkeep: Upkeep<ClusterUpkeepStep>;
}

/** The dependencies that the reconciliations of all Apps share. */
export interface ReconcileServices {
  readonly client: KubeClient;
  readonly cache: { view(): ClusterView };
  readonly images: Images;
  /** Whether pods have IPv6 addresses, possibly in addition to IPv4. */
  readonly ipv6: boolean;
  /** Absent if the controller does not run in a pod. */
  readonly controllerNamespace?: string | undefined;
  readonly routers: ConnectRouters;
  readonly confirmed: ConfirmedRouters;
  readonly sessions: ClusterSessions;
  readonly databaseTurns: DatabaseUpgradeQueue;
  /** Absent if the controller cannot reach pods. */
  readonly agents?: SingleAgents | undefined;
  readonly nodes?: Pick<NodeWatch, 'verdicts'> | undefined;
  readonly probes?: PerApp<UnreadyProbes> | undefined;
  readonly loadLooks: PerApp<LoadSampler>;
  readonly computed: PerApp<ReconcileCache>;
  /** Returns the time in ms since the epoch. */
  readonly now: () => number;
  /** Returns a secret of this many random bytes, as text that never needs quoting. */
  readonly random: (bytes: number) => string;
}

/** @param object the current App object */
export async function reconcileInputs(
  context: ReconcileServices,
  object: AppObject,
): Promise<ReconcileInputs> {
  const { client, cache, loadLooks, sessions, agents, nodes, probes, ...shared } = context;
  const { name, namespace = '' } = object.metadata;
  const key = `${namespace}/${name}`;
  const computed = context.computed.of(key);
  const desired = desiredAppOf(object, computed);
  const app = desired instanceof UserError ? undefined : desired;
  const cached = cache.view();
  const failed = await computed.output.completed(client, cached.of<Pod>('Pod', { namespace, name }));
  const verdicts = verdictsOf(nodes);
  const view = cached.with([
    ...failed,
    ...refusedWorkloads(cached, { namespace, name }),
    ...asUnreachable(cached.all<Node>('Node'), verdicts),
  ]);
  const memory = view.get<ConfigMap>('ConfigMap', { namespace, name: namesOf(name).memory });
  const store = new ConfigMapStateStore({
    client,
    object,
    desired: app,
    memory,
    owner: ownerOf(object),
    now: shared.now,
    parse: computed.app,
  });
  const { scale, restarts, active, accepted, canaries, recreation } = await store.load();
  const apps = [app, active, accepted].filter((known) => known !== undefined);
  const current = app ?? active;
  const agent = agents?.of(key, singlePod(current, view, namespace));
  const filling = fillingVolumes(agents, current, { view, namespace, name });
  const platform = new ClusterPlatform({
    client,
    view,
    object,
    ...shared,
    scale,
    restarts,
    active,
    accepted,
    canaries,
    recreation,
    userSecrets: await userSecrets(client, apps, namespace),
    userConfigMaps: await userConfigMaps(client, apps, namespace),
    sessions: sessions.of(key),
    loadLooks: loadLooks.of(key),
    computed,
    agent,
    agents,
    filling,
    probes: probes?.of(key),
    clusterWarnings: clusterWarnings({
      pods: view.of('Pod', { namespace, name }),
      blocked: verdicts.blocked,
      writeLatency: client.writeLatency,
    }),
  });
  const known = {
    view,
    object,
    namespace,
    name,
    owner: ownerOf(object),
    images: shared.images,
    now: shared.now(),
  };
  const record = { ...known, memory: defined({ active, accepted }), stamp: agent?.stamp };
  const deleteData = object.metadata.annotations?.[ANNOTATIONS.deleteData] === 'true';
  const retries = podRetries(view.of<Deployment>('Deployment', known), known.now);
  const lost = lostPodSteps({ app: current, pods: view.of('Pod', known), nodes: verdicts });
  const upkeep = [
    ...lost.steps,
    ...initialDataSteps(app, { view, object, accepted, active }),
    ...(hasOwnDatabase(current) ? recordSteps(record) : []),
    ...growthSteps(
      current,
      storageIn(view, known),
      Object.values(filling).flatMap(({ size }) => size ?? []),
    ),
    ...removedPasswordSteps(view.get('Secret', { namespace, name: namesOf(name).database }), [app, active]),
    ...claimOwnerSteps(view.of('PersistentVolumeClaim', known), known.owner, deleteData),
    ...(current === undefined ? [] : agentSteps({ ...known, app: current })),
    ...backupNoteSteps({ ...known, app: current, accepted }),
    ...retries.steps,
    ...jobReplacements(view.of('Job', known), view.of('Pod', known), object, known.now),
  ];
  return {
    platform,
    store,
    latest: desired,
    upkeep: {
      steps: upkeep,
      pause: Math.min(retries.pause, lost.pause),
      apply: (step) => asStep(applyUpkeep(client, step)),
    },
  };
}

function verdictsOf(nodes: ReconcileServices['nodes']): NodeVerdicts {
  return nodes?.verdicts ?? NO_VERDICTS;
}

/** The servers are polled only if their volumes may grow, or somebody is to be told that they fill up. */
function fillingVolumes(
  agents: SingleAgents | undefined,
  app: App | undefined,
  {
    view,
    namespace,
    name,
  }: { readonly view: ClusterView; readonly namespace: string; readonly name: string },
): FillingVolumes {
  const isWatched =
    app?.database !== undefined &&
    ('maxStorage' in app.database || app.notify !== undefined || hasHadAdditional(view, { namespace, name }));
  const servers = isWatched ? databaseServers(app) : [];
  const addresses = servers.flatMap(
    ({ pod }) => view.get<Pod>('Pod', { namespace, name: pod })?.status?.podIP ?? [],
  );
  return agents?.volumes.of(`${namespace}/${name}`, addresses) ?? {};
}

function singlePod(app: App | undefined, view: ClusterView, namespace: string): Pod | undefined {
  const [server] = app?.database?.topology === 'single' ? databaseServers(app) : [];
  return server && view.get<Pod>('Pod', { namespace, name: server.pod });
}

/** The App's name determines the names of its objects, so `spec.name` must match it. */
function desiredAppOf({ spec, metadata }: AppObject, computed: ReconcileCache): App | UserError {
  try {
    const app = computed.app(spec);
    if (app.name === metadata.name) return app;
    return new UserError(`name: it is "${app.name}", but the App is called "${metadata.name}"`);
  } catch (error) {
    if (error instanceof UserError) return error;
    throw error;
  }
}

/**
 * Fetches the user's own Secrets, which have no label that a watch could select. This includes those of the active
 * spec, because its revision hashes would change without them.
 */
async function userSecrets(
  client: KubeClient,
  apps: readonly App[],
  namespace: string,
): Promise<ReadonlyMap<string, Secret>> {
  const names = new Set(apps.flatMap(namedSecrets));
  const found = [...names].map(
    async (name) => [name, await client.get<Secret>(RESOURCE_TYPES.Secret, { namespace, name })] as const,
  );
  return new Map(
    (await Promise.all(found)).flatMap(([name, secret]) => (secret === undefined ? [] : [[name, secret]])),
  );
}

/** The controller's RBAC role allows `list` on ConfigMaps, but not `get`. */
async function userConfigMaps(
  client: KubeClient,
  apps: readonly App[],
  namespace: string,
): Promise<ReadonlyMap<string, ConfigMap>> {
  const lists = [...new Set(apps.flatMap((app) => namedObjects(app, 'ConfigMap')))].map((name) =>
    client.list<ConfigMap>(RESOURCE_TYPES.ConfigMap, { namespace, fieldSelector: `metadata.name=${name}` }),
  );
  return new Map(
    (await Promise.all(lists)).flatMap(({ items }) => items.map((map) => [map.metadata.name, map])),
  );
}

function namedObjects({ services }: Pick<App, 'services'>, kind: UserObjectRef['kind']): string[] {
  return services.flatMap(userObjectsOf).flatMap((ref) => (ref.kind === kind ? [ref.name] : []));
}

function namedSecrets(app: App): string[] {
  const { services, database, router, backup } = app;
  const inEnvironments = services.flatMap(({ env }) =>
    Object.values(env).flatMap((source) => (source.kind === 'secret' ? [source.secret] : [])),
  );
  const ofDatabase =
    database?.topology !== 'external'
      ? database?.existingSecret
      : database.url.kind === 'secret'
        ? database.url.secret
        : undefined;
  return [
    ...inEnvironments,
    ...namedObjects({ services }, 'Secret'),
    ofDatabase,
    ...(database?.topology === 'external' ? [] : (database?.logins ?? [])).map(
      ({ password }) => password?.secret,
    ),
    ...tlsSecrets(router.tls),
    issuedSecret(app),
    backup?.secret,
  ].filter((name) => name !== undefined);
}
