/** Everything that an application consists of on a cluster, as objects. Pure. */
import type { PodTemplateSpec } from 'kubernetes-types/core/v1.js';
import { defined } from '../../../base/defined.ts';
import type { App, Service } from '../../../app/model.ts';
import { shortDigest } from '../../../base/digest.ts';
import type { Lease } from '../../../database/replication/lease.ts';
import type { OwnerReference } from '../../../kube/kube-object.ts';
import type { Secret } from '../observe/kinds.ts';
import type { MigrationFiles } from './added-parts.ts';
import { databaseObjects } from './database-objects.ts';
import { ledgerObjects } from './ledger-objects.ts';
import { digest, type WantedObject } from './manifest.ts';
import { ANNOTATIONS } from './names.ts';
import type { Images } from './pod-parts.ts';
import { routerObjects } from './router-objects.ts';
import { routingStructure } from './routing-structure.ts';
import { secretObjects } from './secrets.ts';
import { MIGRATOR_KEY, secretsOf, urlSource, type SecretKey } from './service-environment.ts';
import { serviceObjects, templateOf, type ServiceInput } from './service-objects.ts';

/** What the objects depend on besides the application itself. */
export interface Surroundings {
  readonly namespace: string;
  readonly owner: OwnerReference;
  readonly images: Images;
  /** Pods have IPv6 addresses, perhaps others too; without a word IPv4. */
  readonly ipv6?: boolean;
  /** Some node has no zone label. */
  readonly lacksZones?: boolean;
  readonly deleteData: boolean;
  readonly restarts: Readonly<Record<string, number>>;
  readonly count: (service: Service) => number;
  readonly secret: (name: string) => Secret | undefined;
  /** A set of migrations has come into force: what pods were made for has been applied. */
  readonly isInForce: boolean;
  /** The application is to follow one that was accepted, and is not accepted itself yet. */
  readonly isBeingReleased?: boolean;
  /** The annotations of a service's Deployment as it is. */
  readonly deployed: (service: string) => Readonly<Record<string, string>> | undefined;
  readonly random: (bytes: number) => string;
  /** Makes what the servers of a database know each other by. */
  readonly certificate: () => string;
  /** Pods of servers of the database that know each other, as there are now. */
  readonly members: readonly string[];
  /** Their roles now. */
  readonly lease?: Lease | undefined;
}

/** Objects of the database, the ledger and the secrets. @throws UserError for what the file names and the cluster lacks */
export function foundation(app: App, around: Surroundings): WantedObject[] {
  const input = { app, ...around };
  const revision = digest(secretValues([urlSource(app, MIGRATOR_KEY)], around));
  return [...secretObjects(input), ...databaseObjects(input), ...ledgerObjects({ ...input, revision })];
}

/** Objects of the services. */
export function serviceLayer(app: App, around: Surroundings): WantedObject[] {
  return app.services.flatMap((service) => serviceObjects(inputOf(app, service, around)));
}

/** Objects of the routers. */
export function routerLayer(app: App, around: Surroundings): WantedObject[] {
  return routerObjects({ app, ...around, structure: routingStructure(app, around.namespace) });
}

/** Identity of the service's own part of a pod: another one replaces its instances. */
export function templates(app: App, around: Surroundings): Record<string, string> {
  return Object.fromEntries(
    app.services.map((service) => [service.name, templateOf(inputOf(app, service, around))]),
  );
}

/** Where the files of the application's migrations are; undefined without any. */
export function migrationSource({ migrations }: App): MigrationFiles | undefined {
  if (migrations?.image !== undefined) return { image: migrations.image };
  return migrations?.configMap === undefined ? undefined : { configMap: migrations.configMap };
}

function inputOf(app: App, service: Service, around: Surroundings): ServiceInput {
  const { namespace, owner, restarts, ipv6, lacksZones, isBeingReleased } = around;
  const files = migrationSource(app);
  const input: ServiceInput = {
    app,
    service,
    namespace,
    owner,
    ...defined({ ipv6, lacksZones, isBeingReleased }),
    count: around.count(service),
    exists: around.deployed(service.name) !== undefined,
    revision: digest([
      secretValues(secretsOf(app, service), around),
      restarts[service.name] ?? 0,
      ...app.imagePullSecrets,
    ]),
    added: { images: around.images, ...(files === undefined ? {} : { files }) },
  };
  return { ...input, ...defined({ kept: podInForce(input, around) }) };
}

/** As long as nothing of the service itself changes, its pods stay as they were made. */
function podInForce(input: ServiceInput, { deployed, isInForce }: Surroundings): PodTemplateSpec | undefined {
  // Pods of an installation whose migrations failed wait for files that will never be applied.
  if (!isInForce) return undefined;
  const annotations = deployed(input.service.name);
  if (annotations?.[ANNOTATIONS.template] !== templateOf(input)) return undefined;
  return parsePodTemplate(annotations[ANNOTATIONS.pod]);
}

/** Undefined for what was damaged by hand. */
function parsePodTemplate(text: string | undefined): PodTemplateSpec | undefined {
  try {
    const value: unknown = JSON.parse(text ?? '');
    return typeof value === 'object' && value !== null ? value : undefined;
  } catch {
    // The pod is made anew, as after a change.
    return undefined;
  }
}

/** A digest of each secret value of an environment: a rotated password starts new instances. */
function secretValues(keys: readonly SecretKey[], { secret }: Surroundings): string[] {
  return keys.map(({ secret: name, key }) => {
    const value = secret(name)?.data?.[key] ?? '';
    return shortDigest(`${name} ${key} ${value}`);
  });
}
