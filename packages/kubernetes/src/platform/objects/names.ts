/** The names of an application's objects, and their labels, annotations and ports. Pure. */
import { isMigratorUser } from '@holdfast/mariadb/accounts';
import { DEFAULT_PORT, isMultiPrimary, SQL_PROXY_PORTS, STATEFUL_PORTS, type App } from '@holdfast/spec';

/** The label on every object of an application. */
export const APP_LABEL = 'holdfast.dev/app';
/** The label on a service's objects and pods. */
export const SERVICE_LABEL = 'holdfast.dev/service';
/** The label on the pods of a canary's Deployment. */
export const CANARY_LABEL = 'holdfast.dev/canary';
/** The label on the Secrets that `secret set` has written. Only those are listed and backed up. */
export const SECRET_LABEL = 'holdfast.dev/secret';
/** The label that holds a node's zone. */
export const ZONE_LABEL = 'topology.kubernetes.io/zone';
export const ARCHITECTURE_LABEL = 'kubernetes.io/arch';

/** The annotations that the controller reads and writes. */
export const ANNOTATIONS = {
  /** On pods and Deployments: the revision hash. */
  template: 'holdfast.dev/template',
  /** On a migration Job: its database, unless that is the main one. */
  database: 'holdfast.dev/database',
  /** On a contract Job: the value `contract`. */
  phase: 'holdfast.dev/phase',
  /** On a contract Job: its file names as JSON, if they were known. The pod that reported them may be deleted. */
  contracts: 'holdfast.dev/contracts',
  /** On a migration or preflight Job: the App's generation when the Job was created. */
  generation: 'holdfast.dev/generation',
  /** On every object: a digest of the last applied manifest, which reveals a removed field. */
  applied: 'holdfast.dev/applied',
  /** On a Deployment: its pod template as JSON, which is reused until the service itself changes. */
  pod: 'holdfast.dev/pod',
  /** On a Deployment: how many pods a release starts together, if that is not a quarter. */
  surge: 'holdfast.dev/surge',
  /** On a service's pod: `recreate` if no other version may run beside it. */
  strategy: 'holdfast.dev/strategy',
  /** On a Deployment, while its pods are refused: when they were last retried. */
  retried: 'holdfast.dev/retried',
  /**
   * On a database pod: the version of the accounts Secret. Changing it makes the kubelet refresh the mount immediately.
   */
  accounts: 'holdfast.dev/accounts',
  /** On a database pod: a digest of the dynamic settings, for the same reason. */
  settings: 'holdfast.dev/settings',
  /** On a database pod: changed together with the data record when restored data is accepted, for the same reason. */
  record: 'holdfast.dev/record',
  /** On a database pod: a digest of its template without the list of members, which can grow without a restart. */
  server: 'holdfast.dev/server',
  /** On the ledger's ConfigMap: why the ledger has halted. The ledger writes it. */
  ledgerHalt: 'holdfast.dev/ledger-halt',
  /** On an App: the overrides from `holdfast scale`, as JSON. */
  scale: 'holdfast.dev/scale',
  /** On an App: the number of manual restarts of each service, as JSON. */
  restarts: 'holdfast.dev/restarts',
  /** On an App: the requests from `holdfast rollout`, as JSON. */
  rollout: 'holdfast.dev/rollout',
  /** On an App: any text. A new one makes the release of the App's spec one without overlap. */
  recreate: 'holdfast.dev/recreate',
  /** On an App: the id of each service's last restart without overlap, as JSON. */
  recreateRestarts: 'holdfast.dev/recreate-restarts',
  /** On an App: present while maintenance is on, as JSON. */
  maintenance: 'holdfast.dev/maintenance',
  /** On an App: the id of a request from `holdfast notify test`. */
  notifyTest: 'holdfast.dev/notify-test',
  /** On an App: the hash of a migration command that must not run, because `rollback` has returned to its image. */
  migrated: 'holdfast.dev/migrated',
  /** On an App: the digest of the spec that `rollback` has returned to, which gets no canary. */
  rollback: 'holdfast.dev/rollback',
  /**
   * On an App: the whole spec of the last Helm release as JSON, and the digest of the release that was last adopted.
   */
  release: 'holdfast.dev/release',
  taken: 'holdfast.dev/taken',
  /** On an App: why no migration may run and no first release may start. A restore writes it, and so does the wait for initial data. */
  hold: 'holdfast.dev/hold',
  /** On an App: the location of the archive that this staging copy was restored from, and must never write to. */
  copyOf: 'holdfast.dev/copy-of',
  /** On the backup's Secret: a digest of the key that was last exported. */
  keyExported: 'holdfast.dev/key-exported',
  /** On an App: `true` deletes the data and passwords together with the App. */
  deleteData: 'holdfast.dev/delete-data',
} as const;

/** The port that an instance listens on by default, and the ports of Holdfast's components. */
export const PORTS = {
  service: DEFAULT_PORT,
  state: 8081,
  tls: 8443,
  /** Where the routers take requests from an Ingress or Gateway, if clients can reach `service` too. */
  ingress: 8090,
  pins: 1024,
  ledger: 8082,
  /**
   * With several servers, each pod's proxy listens on `database`, `databaseReads` and `databasePrimary`, and the server
   * itself on `member`.
   */
  database: 3306,
  member: 3307,
  databaseReads: 3308,
  databasePrimary: 3309,
  /** Galera's ports for group communication and for incremental state transfer (IST). */
  group: 4567,
  transfer: 4568,
  ...SQL_PROXY_PORTS,
  ...STATEFUL_PORTS,
} as const;

/** The name of `PORTS.proxyMetrics`, by which the chart's PodMonitor and the client find a pod's SQL proxy. */
export const PROXY_METRICS_PORT_NAME = 'holdfast-proxy';

/** The name of the sidecar's container. In a stateful pod it keeps its released name, which a `podPatch` may use. */
export const SIDECAR_NAMES = { stateful: 'drain', proxyOnly: 'holdfast-proxy' } as const;

/** Returns the port on which an account writes. Migrations take locks that are local to one server, so they never spread. */
export function writePort({ database }: App, user: string): number {
  return isMigratorUser(user) && isMultiPrimary(database) ? PORTS.databasePrimary : PORTS.database;
}

export interface ObjectNames {
  readonly database: string;
  /** The Service whose cluster IP leads to any one of the database's agents. */
  readonly agents: string;
  /** The Secret with the certificate that the database servers share. */
  readonly certificate: string;
  /** The ConfigMap with the last stamp that was seen in the database's data, and with its dynamic settings. */
  readonly record: string;
  readonly urls: string;
  readonly generated: string;
  readonly internal: string;
  /** The Secret with one token for each service with handoff. */
  readonly sessions: string;
  readonly ledger: string;
  readonly backup: string;
  readonly router: string;
  readonly routers: string;
  /** The Service that leads to `PORTS.ingress`. */
  readonly routerIngress: string;
  readonly routing: string;
  /** The ConfigMap with the controller's state. */
  readonly memory: string;
  service(service: string): string;
  /** The Service with a service's published ports. */
  published(service: string): string;
  /** The Service that a service's `hostNames` lead to. */
  stable(service: string): string;
  /** The claim of a shared volume. */
  volume(volume: string): string;
  /** The claim of one instance's own volume, as the StatefulSet names it. */
  instanceVolume(volume: string, service: string, ordinal: number): string;
  owners(service: string): string;
  migration(hash: string): string;
  contract(hash: string): string;
  trial(hash: string): string;
}

/** Returns the names of the objects of the application `app`. */
export function namesOf(app: string): ObjectNames {
  return {
    database: `${app}-database`,
    agents: `${app}-database-agents`,
    certificate: `${app}-database-certificate`,
    record: `${app}-database-record`,
    urls: `${app}-urls`,
    generated: `${app}-generated`,
    internal: `${app}-internal`,
    sessions: `${app}-sessions`,
    ledger: `${app}-ledger`,
    backup: `${app}-backup`,
    router: `${app}-router`,
    routers: `${app}-routers`,
    // No service is called `router`, so none publishes its ports under this name.
    routerIngress: `${app}-router-published`,
    routing: `${app}-routing`,
    memory: `${app}-holdfast`,
    service: (service) => `${app}-${service}`,
    published: (service) => `${app}-${service}-published`,
    stable: (service) => `${app}-${service}-stable`,
    volume: (volume) => `${app}-volume-${volume}`,
    instanceVolume: (volume, service, ordinal) => `volume-${volume}-${app}-${service}-${ordinal}`,
    owners: (service) => `${app}-${service}-owners`,
    // A Job's name becomes a pod label, so it is limited to 63 characters. The application's name takes up to 40.
    migration: (hash) => `${app}-migrate-${hash.slice(0, 12)}`,
    contract: (hash) => `${app}-contract-${hash.slice(0, 12)}`,
    trial: (hash) => `${app}-trial-${hash.slice(0, 12)}`,
  };
}

/** A canary's Deployment is named as a service of this name would be. */
export function canaryName(service: string): string {
  return `${service}-canary`;
}

/** Returns the pod and volume claim names of a managed database's servers, as the StatefulSet assigns them. */
export function databaseServers({ name, database }: App): readonly { pod: string; claim: string }[] {
  const count = database === undefined || database.topology === 'external' ? 0 : database.instances;
  const pods = Array.from({ length: count }, (_, ordinal) => `${namesOf(name).database}-${ordinal}`);
  return pods.map((pod) => ({ pod, claim: `data-${pod}` }));
}

/** Returns the labels of a component. `part` is a service's name, `database`, `migrations`, `ledger` or `router`. */
export function labelsOf(app: string, part: string, service?: string): Record<string, string> {
  return {
    'app.kubernetes.io/managed-by': 'holdfast',
    'app.kubernetes.io/part-of': app,
    'app.kubernetes.io/name': part,
    [APP_LABEL]: app,
    ...(service === undefined ? {} : { [SERVICE_LABEL]: service }),
  };
}

/** Returns the selector for a component's pods. It only uses labels that never change. */
export function selectorOf(app: string, part: string, service?: string): Record<string, string> {
  return service === undefined
    ? { 'app.kubernetes.io/name': part, [APP_LABEL]: app }
    : { [APP_LABEL]: app, [SERVICE_LABEL]: service };
}

/** Where `deploy` and the manual install the controller. */
export const CONTROLLER_NAMESPACE = 'holdfast-system';
/** Selects the controller's Deployment and pods, in any namespace. */
export const CONTROLLERS = {
  labelSelector: 'app.kubernetes.io/name=holdfast,app.kubernetes.io/component=controller',
};
/** The Lease for the controllers' leader election. */
export const CONTROLLER_LEASE = 'holdfast-controller';
