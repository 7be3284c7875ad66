/**
 * The Kubernetes platform for one reconciliation of one App. It reads from a single snapshot and writes to the API
 * server. Every write has the version that it was decided on as its precondition, so a controller that was paused and
 * resumes later cannot overwrite newer changes.
 */
import { isDeepStrictEqual } from 'node:util';
import { NOT_RESTORED_YET } from '@holdfast/backup/status';
import { defined } from '@holdfast/base';
import {
  combinedSet,
  servingOf,
  StepRefused,
  type ClusterStep,
  type Observation,
  type Recreation,
  type Serving,
  type VersionProbes,
} from '@holdfast/engine/platform';
import { instanceCount, type Canaries, type LoadSampler } from '@holdfast/engine/watchers';
import {
  isNamespaceTerminating,
  isNotFound,
  KubeApiError,
  RESOURCE_TYPES,
  type KubeClient,
} from '@holdfast/kube';
import { makeGroupCertificate } from '@holdfast/mariadb/accounts';
import { requireSameName } from '@holdfast/mariadb/options';
import { AWAITS_INITIAL_DATA } from '@holdfast/mariadb/tables';
import { HISTORY_KEY } from '@holdfast/router/plan';
import type { OwnerTable, TableChange } from '@holdfast/router/tables';
import { requireSharedStore, requireSiteKey, type App, type Service } from '@holdfast/spec';
import { emptyStartHold } from './backup/empty-start.ts';
import type { AppSessions } from './handoff/app-sessions.ts';
import type { ClusterView } from './cluster-view.ts';
import type { ConfirmedRouters } from './routers/confirmed-routers.ts';
import { ClusterWrites } from './cluster-writes.ts';
import { userObjectsIn, type RenderContext } from './objects/application-objects.ts';
import { ownerOf } from './objects/manifest.ts';
import { clusterMigrations, migrationFilesOf, runsMigrationCommand } from './objects/migration-sources.ts';
import { ANNOTATIONS, namesOf } from './objects/names.ts';
import { isScaledByLoad } from './objects/service-objects.ts';
import type { Images } from './objects/container-settings.ts';
import type { ClusterResolvedApp } from './objects/resolved-app.ts';
import { NO_GATEWAY_API, routerProblem } from './observe/router-problems.ts';
import type { AppObject, ConfigMap, Secret, Pod } from './observe/kinds.ts';
import type { AgentReport, SingleAgents } from './database/single-agents.ts';
import type { FillingVolumes } from './database/volume-watch.ts';
import type { DatabaseUpgradeQueue } from './database/upgrade-queue.ts';
import { maintenanceOf, replicaIn } from './state/config-map-state-store.ts';
import { stoppedServices } from './volumes/plan-agents.ts';
import { oneNodeVolumes, provisions, requireSharing, storageIn } from './volumes/volume-problems.ts';
import { observeApplication } from './observe/observe-application.ts';
import { databaseNameIn, leaseOf, presentMembers, runsSingleServer } from './observe/observe-members.ts';
import { lacksZones } from './observe/placement.ts';
import type { ReconcileCache } from './reconcile-cache.ts';
import { earlierVersions } from './routers/earlier-versions.ts';
import { refusedPods } from './refused-pods.ts';
import { type ConnectRouters, tokenSecret } from './routers/router-states.ts';
import type { UnreadyProbes } from './observe/unready-probes.ts';
import { appCondition } from './observe/readiness.ts';
import { observeBackup } from './observe/observe-backup.ts';
import { lacksInitialDataHold, UNTIL_HOLD_IS_STORED } from './database/initial-data-hold.ts';
import { schemaChangersOf } from './objects/first-instance.ts';
import { occupantsOf } from './objects/recreate.ts';

export interface ClusterPlatformInput {
  readonly client: KubeClient;
  /** The snapshot taken at the start of the reconciliation. */
  readonly view: ClusterView;
  readonly object: AppObject;
  readonly images: Images;
  /** Whether pods have IPv6 addresses, possibly in addition to IPv4. */
  readonly ipv6: boolean;
  readonly controllerNamespace?: string | undefined;
  readonly scale: Readonly<Record<string, number>>;
  readonly restarts: Readonly<Record<string, number>>;
  readonly active?: App | undefined;
  /** The last known good release. */
  readonly accepted: App | undefined;
  readonly canaries?: Canaries | undefined;
  readonly recreation?: Recreation | undefined;
  /** The user's own Secrets, fetched for this reconciliation. */
  readonly userSecrets: ReadonlyMap<string, Secret>;
  readonly clusterWarnings?: readonly string[];
  readonly userConfigMaps?: ReadonlyMap<string, ConfigMap>;
  readonly random: (bytes: number) => string;
  readonly now: () => number;
  readonly routers: ConnectRouters;
  readonly confirmed: ConfirmedRouters;
  readonly sessions: AppSessions;
  readonly databaseTurns: DatabaseUpgradeQueue;
  /** The latest report from the agent of a single-server database. */
  readonly agent?: AgentReport | undefined;
  readonly agents?: Pick<SingleAgents, 'ask'> | undefined;
  readonly filling?: FillingVolumes | undefined;
  readonly probes?: UnreadyProbes | undefined;
  readonly loadLooks: LoadSampler;
  readonly computed: ReconcileCache;
}

/** Bad Request, Forbidden and Unprocessable Entity, which a retry cannot fix. */
const DENIALS: ReadonlySet<number> = new Set([400, 403, 422]);

/** Turns a denial into a StepRefused. A terminating namespace is not one, because no other object could be created there either. */
export async function asStep(write: Promise<unknown>): Promise<void> {
  try {
    await write;
  } catch (error) {
    if (!(error instanceof KubeApiError) || !DENIALS.has(error.code) || isNamespaceTerminating(error))
      throw error;
    throw new StepRefused(error.message, { cause: error });
  }
}

/**
 * Pods wait for migration files by themselves, but only the controller knows whether a migration command has finished.
 */
function migrationsOf(app: App): Pick<ClusterResolvedApp, 'migrationSet' | 'startsAfterMigrations'> {
  if (app.database === undefined) return {};
  // A new site may turn out to be a replica, which runs no pods.
  const waits = Boolean(app.backup?.site) || runsMigrationCommand(app);
  return {
    ...defined({ migrationSet: combinedSet(clusterMigrations(app)) }),
    ...(waits && { startsAfterMigrations: true }),
  };
}

/** The wait for the initial data is part of every first deployment, so it is no failure. */
function heldMigrations(hold: string | undefined, set = ''): Partial<Observation['migrations']> {
  if (hold === undefined) return {};
  return hold === AWAITS_INITIAL_DATA
    ? { state: 'running', set, progress: hold }
    : { state: 'held', set, problem: hold };
}

export class ClusterPlatform {
  readonly #input: ClusterPlatformInput;
  readonly #namespace: string;
  readonly #name: string;
  readonly #writes: ClusterWrites;
  readonly #prepared = new Map<App, ClusterResolvedApp>();
  #tables: Readonly<Record<string, OwnerTable>> | undefined;

  constructor(input: ClusterPlatformInput) {
    this.#input = input;
    this.#writes = new ClusterWrites(input);
    this.#namespace = input.object.metadata.namespace ?? '';
    this.#name = input.object.metadata.name;
  }

  /** @throws UserError when the application refers to something that the cluster lacks */
  prepare(app: App): ClusterResolvedApp {
    const known = this.#prepared.get(app);
    if (known !== undefined) return known;
    if (app.database !== undefined && app.database.topology !== 'external')
      requireSameName(databaseNameIn(this.#input.view, this.#ref()), app.database.name);
    const storage = storageIn(this.#input.view, this.#ref());
    requireSharing(app, storage);
    const { accepted = app } = this.#input;
    const rendering = this.#renderContext();
    const { serving } = rendering;
    const context = {
      ...rendering,
      oneNodeVolumes: oneNodeVolumes(app, storage),
      earlierVersions: earlierVersions(app, this.#input.view, this.#ref()),
      occupants: occupantsOf({ app, serving }, this.#input.view, this.#ref()),
      schemaChangers: schemaChangersOf(app, this.#input.view, this.#ref()),
      isBeingReleased: accepted !== app,
      ...(serving.services.length > 0 && { accepted }),
    };
    requireSiteKey(app, serving.idle);
    requireSharedStore(app);
    const prepared = {
      app,
      serving,
      ...this.#input.computed.rendered(app, context),
      ...migrationsOf(app),

      ...((this.#hold ?? this.#emptyStart(app)) === undefined
        ? {}
        : { migrationSet: migrationsOf(app).migrationSet ?? 'held', startsAfterMigrations: true }),
    };
    this.#prepared.set(app, prepared);
    return prepared;
  }

  async observe(desired: ClusterResolvedApp, active: ClusterResolvedApp | undefined): Promise<Observation> {
    const { view, scale, now, object, routers, confirmed, sessions, databaseTurns, loadLooks } = this.#input;
    const observed = await observeApplication({
      view,
      namespace: this.#namespace,
      name: this.#name,
      uid: object.metadata.uid ?? '',
      desired,
      active: active ?? desired,
      scale,
      tables: this.tables(),
      migrated: object.metadata.annotations?.[ANNOTATIONS.migrated],
      lastEpochs: epochsOf(object),
      now: now(),
      routers,
      confirmed,
      agent: this.#input.agent,
      askAgent: this.#input.agents?.ask,
      filling: this.#input.filling,
      probes: this.#input.probes,
      clusterWarnings: this.#input.clusterWarnings,
      databaseReady: appCondition(object, 'DatabaseReady'),
      routerProblem: routerProblem({
        app: (active ?? desired).app,
        secret: this.#renderContext().secret,
        httpRoute: view.get('HTTPRoute', { namespace: this.#namespace, name: namesOf(this.#name).router }),
        now: now(),
      }),
      userObjects: userObjectsIn(this.#renderContext()),
      sessions,
      loadLooks,
      computed: this.#input.computed,
    });
    const key = `${this.#namespace}/${this.#name}`;
    const held = heldMigrations(this.#hold, desired.migrationSet);
    const refused = refusedPods(view, object, now());
    return {
      ...observed,
      ...(refused.length > 0 && { refusedPods: refused }),
      migrations: { ...observed.migrations, ...held },
      database: { ...databaseTurns.seen(key, observed.database, now()), ...this.#emptyStart(desired.app) },
    };
  }

  versionProbes(): VersionProbes | undefined {
    const { view, routers } = this.#input;
    const token = view.get<Secret>('Secret', { namespace: this.#namespace, name: tokenSecret(this.#name) });
    return routers(view.of<Pod>('Pod', this.#ref()), token).probes;
  }

  /** Returns why a new database's servers must not be created yet. */
  #emptyStart(app: App): ReturnType<typeof emptyStartHold> {
    const { view, object, now } = this.#input;
    if (lacksInitialDataHold(app, this.#input))
      return { state: 'starting', problem: UNTIL_HOLD_IS_STORED, held: UNTIL_HOLD_IS_STORED };
    return emptyStartHold(app, { view, object, now: now() });
  }

  get #hold(): string | undefined {
    return this.#input.object.metadata.annotations?.[ANNOTATIONS.hold];
  }

  /** Returns the published owner tables. A corrupt table counts as missing. */
  tables(): Readonly<Record<string, OwnerTable>> {
    const { view, sessions, computed } = this.#input;
    this.#tables ??= sessions.tables(view.of<ConfigMap>('ConfigMap', this.#ref()), computed.table);
    return this.#tables;
  }

  /** Returns the change history that is stored next to a service's table. */
  history(service: string): readonly TableChange[] {
    const name = namesOf(this.#name).owners(service);
    const map = this.#input.view.get<ConfigMap>('ConfigMap', { namespace: this.#namespace, name });
    return this.#input.computed.history(service, map?.data?.[HISTORY_KEY]);
  }

  /**
   * Confirms with the API server that the desired and active specs are current. A lagging watch could otherwise bring
   * back an earlier release.
   * @throws KubeApiError (conflict)
   */
  async confirm(): Promise<void> {
    const { client, object, view } = this.#input;
    const memory = { namespace: this.#namespace, name: namesOf(this.#name).memory };
    const [now, remembered] = await Promise.all([
      client.get<AppObject>(RESOURCE_TYPES.App, object.metadata),
      // The controller's RBAC role allows `list` on ConfigMaps, but not `get`.
      client.list<ConfigMap>(RESOURCE_TYPES.ConfigMap, {
        namespace: memory.namespace,
        fieldSelector: `metadata.name=${memory.name}`,
      }),
    ]);
    const isKnown = isDeepStrictEqual(
      remembered.items[0]?.data,
      view.get<ConfigMap>('ConfigMap', memory)?.data,
    );
    if (isKnown && now !== undefined && isDeepStrictEqual(intentOf(now), intentOf(object))) return;
    throw new KubeApiError(`act on App ${this.#namespace}/${this.#name}`, 409, {
      reason: 'Conflict',
      message: 'it has changed since it was read',
    });
  }

  /**
   * Executes one step.
   * @throws StepRefused when the API server rejects it, and KubeApiError on a conflict or when the namespace is
   * terminating
   */
  async apply(
    step: ClusterStep,
    desired: ClusterResolvedApp,
    active: ClusterResolvedApp | undefined,
  ): Promise<void> {
    try {
      await asStep(this.#writes.carryOut(step, desired, active));
    } catch (error) {
      if (step.kind === 'apply-object' && step.object === 'HTTPRoute' && isNotFound(error))
        throw new StepRefused(NO_GATEWAY_API, { cause: error });
      throw error;
    }
  }

  #ref(): { namespace: string; name: string } {
    return { namespace: this.#namespace, name: this.#name };
  }

  /** After a promotion, pods that wait for the migration files by themselves start beside the Job, which shortens the pause. */
  #startsEarly(): boolean {
    const { active, view, now } = this.#input;
    if (active?.backup?.site === undefined || runsMigrationCommand(active)) return false;
    return observeBackup(active, view, this.#ref(), now())?.site?.role === 'primary';
  }

  #renderContext(): RenderContext & { serving: Serving } {
    const { view, images, ipv6, object, scale, restarts, random, userSecrets } = this.#input;
    const namespace = this.#namespace;
    const memory = view.get<ConfigMap>('ConfigMap', { namespace, name: namesOf(this.#name).memory });
    const stopped = stoppedServices(view, this.#ref(), this.#input.now());
    const replica = this.#startsEarly() ? undefined : replicaIn(memory);
    const serving = servingOf({
      canaries: this.#input.canaries,
      recreation: this.#input.recreation,
      replicaSite: replica,
      maintenance: maintenanceOf(object),
    });
    // Nobody must use the empty database that waits for its restore. An autoscaler cannot go down to zero.
    const isStopped = (service: Service): boolean =>
      serving.idle !== undefined ||
      stopped.includes(service.name) ||
      (this.#hold === NOT_RESTORED_YET && !isScaledByLoad(service));
    return {
      namespace,
      owner: ownerOf(this.#input.object),
      images,
      ipv6,
      lacksZones: lacksZones(view.all('Node')),
      provisions: (storageClass) => provisions(storageClass, view.all('StorageClass')),
      restarts,
      random,
      certificate: makeGroupCertificate,
      serving,
      members: presentMembers(view, { namespace, name: this.#name }),
      isSingleServer: runsSingleServer(view, this.#ref()),
      lease: leaseOf(view, this.#ref()),
      restore: { hold: this.#hold, copyOf: object.metadata.annotations?.[ANNOTATIONS.copyOf] },
      deleteData: object.metadata.annotations?.[ANNOTATIONS.deleteData] === 'true',
      isActive: memory?.data?.['inForce'] !== undefined && replicaIn(memory) === undefined,
      activeFiles: this.#input.active && migrationFilesOf(this.#input.active),
      controllerNamespace: this.#input.controllerNamespace,
      count: (service) => (isStopped(service) ? 0 : instanceCount(service, scale)),
      secret: (name) => view.get<Secret>('Secret', { namespace, name }) ?? userSecrets.get(name),
      configMap: (name) => this.#input.userConfigMaps?.get(name),
      deployed: (service) => {
        const ref = { namespace, name: namesOf(this.#name).service(service) };
        return (view.get('StatefulSet', ref) ?? view.get('Deployment', ref))?.metadata.annotations;
      },
    };
  }
}

/** Returns the fields of an App that change whenever the user's intent does. */
function intentOf({ metadata: { uid, generation, annotations } }: AppObject): object {
  return { uid, generation, annotations };
}

/** Returns the owner table epochs in the App's status. If a table is lost, its replacement continues from there. */
function epochsOf({ status }: AppObject): Record<string, number> {
  const services = status?.['services'];
  if (!Array.isArray(services)) return {};
  const known = (services as readonly { name?: unknown; epoch?: unknown }[]).filter(
    (service): service is { name: string; epoch: number } =>
      typeof service.name === 'string' && typeof service.epoch === 'number',
  );
  return Object.fromEntries(known.map(({ name, epoch }) => [name, epoch]));
}
