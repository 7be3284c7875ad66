/** Renders all Kubernetes objects of an application. Pure. */
import type { PodTemplateSpec } from 'kubernetes-types/core/v1.js';
import { defined, parseJson, shortDigest } from '@holdfast/base';
import { isHeld, sideBySide, type Serving } from '@holdfast/engine/platform';
import type { OwnerReference } from '@holdfast/kube';
import type { DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import type { App, Service } from '@holdfast/spec';
import { jobObjects } from '../jobs/cron-jobs.ts';
import type { Secret } from '../observe/kinds.ts';
import type { EarlierVersions } from '../routers/earlier-versions.ts';
import { onOneNode } from '../volumes/one-node.ts';
import { volumeObjects } from '../volumes/volume-claims.ts';
import { migrationFilesOf, type FilesByDatabase } from './migration-sources.ts';
import { migratorLogin, urlSource, type SecretKey } from './url-keys.ts';
import { backupObjects, type Provisioning } from './backup-objects.ts';
import { databaseObjects } from './database-objects.ts';
import { stableServices } from './host-names.ts';
import { ledgerObjects } from './ledger-objects.ts';
import { digest, type DesiredObject } from './manifest.ts';
import { ANNOTATIONS, canaryName } from './names.ts';
import { networkPolicies, type PolicyContext } from './network-policies.ts';
import type { Images } from './container-settings.ts';
import { routerObjects } from './router-objects.ts';
import { routingStructure } from './routing-structure.ts';
import { secretObjects } from './secrets.ts';
import { secretsOf } from './service-environment.ts';
import { fileObjects } from './service-mounts.ts';
import { userObjectDigests, type FindUserObject, type UserObject } from './user-objects.ts';
import {
  serviceObjects,
  revisionHashOf,
  type ServiceInput,
  canaryDeployment,
  isScaledByLoad,
} from './service-objects.ts';
import { withOneFirst, type SchemaChanger } from './first-instance.ts';
import { awaitsOldVersion, awaitsOtherServices, type Occupant } from './recreate.ts';

/** The inputs of rendering other than the application itself. */
export interface RenderContext extends PolicyContext {
  readonly namespace: string;
  readonly owner: OwnerReference;
  readonly images: Images;
  /** Whether pods have IPv6 addresses, possibly in addition to IPv4. The default is IPv4 only. */
  readonly ipv6?: boolean;
  /** Whether some node has no zone label. */
  readonly lacksZones?: boolean;
  /** Where the cluster creates volumes of a class. */
  readonly provisions?: (storageClass: string | undefined) => Provisioning;
  /** The shared volumes that only one node can mount. */
  readonly oneNodeVolumes?: readonly string[];
  readonly deleteData: boolean;
  /** The App's annotations `hold` and `copyOf`. */
  readonly restore?: { readonly hold: string | undefined; readonly copyOf: string | undefined };
  readonly restarts: Readonly<Record<string, number>>;
  readonly count: (service: Service) => number;
  readonly secret: (name: string) => Secret | undefined;
  /** Returns one of the user's ConfigMaps that a service refers to. */
  readonly configMap: (name: string) => UserObject | undefined;
  /**
   * Whether a spec has ever become active, which means that the migrations that the pods wait for have been applied.
   */
  readonly isActive: boolean;
  /** The migration files of the active release. */
  readonly activeFiles?: FilesByDatabase | undefined;
  /** Whether this spec is replacing a known good one and is not yet known good itself. */
  readonly isBeingReleased?: boolean;
  readonly serving?: Serving;
  /** The last known good spec, while some services keep instances of it. */
  readonly accepted?: App;
  /** Returns the annotations of a service's live Deployment or StatefulSet. */
  readonly deployed: (service: string) => Readonly<Record<string, string>> | undefined;
  /** The live pods and workloads of the services whose versions must not overlap. */
  readonly occupants?: Readonly<Record<string, readonly Occupant[]>>;
  /** See `earlierVersions`. */
  readonly earlierVersions?: EarlierVersions | undefined;
  /** What is live of the services with `changesSchema`. */
  readonly schemaChangers?: readonly SchemaChanger[];
  readonly random: (bytes: number) => string;
  /** Generates the certificate with which database servers authenticate each other. */
  readonly certificate: () => string;
  /** The names of the existing member pods of a database with several servers. */
  readonly members: readonly string[];
  /** Whether the database runs as a single server, whatever the spec asks for. */
  readonly isSingleServer?: boolean;
  /** The lease, which holds the members' current roles. */
  readonly lease?: DatabaseLease | undefined;
}

/**
 * Returns the objects of the NetworkPolicies, the Secrets, the database, the ledger and the backups.
 * @throws UserError when the file refers to something that the cluster lacks
 */
export function foundationLayer(app: App, context: RenderContext): DesiredObject[] {
  const input = { app, ...context };
  const revision = digest(secretValues([urlSource(app, migratorLogin(app))], context));
  return [
    ...networkPolicies(app, context),
    ...stableServices(app, context),
    ...secretObjects(input),
    ...fileObjects(app, context),
    ...databaseObjects(input),
    ...ledgerObjects({ ...input, revision }),
    ...backupObjects(input),
    ...volumeObjects(app, context.namespace, context.oneNodeVolumes),
  ];
}

/** Returns the objects of all services and jobs. */
export function serviceLayer(app: App, context: RenderContext): DesiredObject[] {
  const jobs = app.jobs === undefined ? [] : jobObjects(app, context, revisionHashes(app, context));
  const services = app.services.flatMap((service) => objectsOf(app, service, context));
  return onOneNode(app, context.oneNodeVolumes ?? [], [...services, ...jobs]);
}

/**
 * During a canary the service's own objects stay as they were, and the new version has a second Deployment. Afterwards
 * that is an orphan, which serves until the release is accepted or rolled back.
 */
function objectsOf(app: App, service: Service, context: RenderContext): DesiredObject[] {
  const { accepted = app } = context;
  const both = sideBySide(context.serving, service.name);
  const stable = accepted.services.find(({ name }) => name === service.name);
  const oneFirst = (own: ServiceInput, part: string): ServiceInput =>
    withOneFirst(own, { part, revision: () => revisionHashOf(own) }, context.schemaChangers);
  if (both?.keepsOld !== true || stable === undefined)
    return serviceObjects(oneFirst(unlessOthersStop(inputOf(app, service, context), context), service.name));
  const old = serviceObjects(inputOf(accepted, stable, context));
  if (!both.runsNew) return old;
  const input = inputOf(app, service, { ...context, deployed: (name) => context.deployed(canaryName(name)) });
  // The autoscaler sees the load of both versions, and scales the old one.
  const count = Math.max(input.count, isScaledByLoad(stable) && input.count > 0 ? both.counts.old : 0);
  const canary = { ...input, count, ...(both.isCopy && { hash: both.revision }) };
  return [...old, canaryDeployment(oneFirst(canary, canaryName(service.name)))];
}

/** Returns the objects of the routers. */
export function routerLayer(app: App, context: RenderContext): DesiredObject[] {
  return routerObjects({
    app,
    ...context,
    structure: {
      ...routingStructure(app, context.namespace, context.serving),
      ...defined({ earlierVersions: context.earlierVersions }),
    },
  });
}

/** Returns the revision hash of each service. */
export function revisionHashes(app: App, context: RenderContext): Record<string, string> {
  return Object.fromEntries(
    app.services.map((service) => [service.name, revisionHashOf(inputOf(app, service, context))]),
  );
}

export function userObjectsIn({ secret, configMap }: RenderContext): FindUserObject {
  return (kind, name) => (kind === 'Secret' ? secret(name) : configMap(name));
}

function inputOf(app: App, service: Service, context: RenderContext): ServiceInput {
  const { namespace, owner, restarts, ipv6, lacksZones, isBeingReleased, deleteData } = context;
  const held = isHeld(service, context.serving ?? {});
  const input: ServiceInput = {
    app,
    service,
    namespace,
    owner,
    deleteData,
    ...defined({ ipv6, lacksZones, isBeingReleased }),
    hasCanary: (sideBySide(context.serving, service.name)?.counts.new ?? 0) > 0,
    count: held ? 0 : context.count(service),
    isIdle: held || context.serving?.idle !== undefined,
    exists: context.deployed(service.name) !== undefined,
    revision: digest([
      secretValues(secretsOf(app, service), context),
      restarts[service.name] ?? 0,
      ...app.imagePullSecrets,
      ...userObjectDigests(service, userObjectsIn(context)),
    ]),
    added: { images: context.images, files: migrationFilesOf(app) },
  };
  return { ...unlessWaiting(input, context), ...defined({ kept: deployedPodTemplate(input, context) }) };
}

function unlessWaiting(input: ServiceInput, { occupants }: RenderContext): ServiceInput {
  const isWaiting = awaitsOldVersion(input.service, revisionHashOf(input), occupants);
  return isWaiting ? { ...input, ...WITHOUT_PODS } : input;
}

function unlessOthersStop(input: ServiceInput, context: RenderContext): ServiceInput {
  const { occupants = {}, serving: { closed } = {} } = context;
  if (closed === undefined) return input;
  const revisions = revisionHashes(input.app, context);
  const isWaiting = awaitsOtherServices(input.service.name, closed, occupants, (name) => revisions[name]);
  return isWaiting ? { ...input, ...WITHOUT_PODS } : input;
}

const WITHOUT_PODS = { count: 0, isIdle: true, awaitsOldVersion: true } as const;

/**
 * Returns the deployed pod template if the revision hash is unchanged, so that pods are only replaced when the service
 * itself changes.
 */
function deployedPodTemplate(
  input: ServiceInput,
  { deployed, isActive }: RenderContext,
): PodTemplateSpec | undefined {
  // If the first migrations failed, the deployed pods are waiting for files that will never be applied.
  if (!isActive) return undefined;
  const annotations = deployed(input.service.name);
  if (annotations?.[ANNOTATIONS.template] !== revisionHashOf(input)) return undefined;
  return parsePodTemplate(annotations[ANNOTATIONS.pod]);
}

/** Returns undefined for a corrupt annotation. */
function parsePodTemplate(text: string | undefined): PodTemplateSpec | undefined {
  const value = parseJson(text);
  // A damaged pod template is rendered again, as after a change.
  return typeof value === 'object' && value !== null ? value : undefined;
}

/** Returns a digest of each secret value, so that rotating a password replaces the instances. */
function secretValues(keys: readonly SecretKey[], { secret }: RenderContext): string[] {
  return keys.map(({ secret: name, key }) => {
    const value = secret(name)?.data?.[key] ?? '';
    return shortDigest(`${name} ${key} ${value}`);
  });
}
