/** What the objects of one application are called, and the labels by which they are found. Pure. */
import type { App } from '../../../app/model.ts';

/** The label that every object of an application has. */
export const APP_LABEL = 'holdfast.dev/app';
/** The label of a service's objects and pods. */
export const SERVICE_LABEL = 'holdfast.dev/service';
/** The label of a node that names its zone. */
export const ZONE_LABEL = 'topology.kubernetes.io/zone';

/** Annotations of pods and objects that the controller works from. */
export const ANNOTATIONS = {
  /** On pods and Deployments: identity of what the service's own part of a pod is made from. */
  template: 'holdfast.dev/template',
  /** On the Job of a contract: `contract`. */
  phase: 'holdfast.dev/phase',
  /** Likewise: the names of its files as JSON, where they were known; the pod that told them may go. */
  contracts: 'holdfast.dev/contracts',
  /** On every object: digest of what it was last made from, so that a key that is dropped is noticed. */
  applied: 'holdfast.dev/applied',
  /** On a Deployment: its pods as they were made, as JSON; kept until the service itself changes. */
  pod: 'holdfast.dev/pod',
  /** On the database's pod: version of the Secret with the accounts; a change makes the kubelet hand it over at once. */
  accounts: 'holdfast.dev/accounts',
  /** On the database's pod: changed with the record when data is accepted, for the same reason. */
  record: 'holdfast.dev/record',
  /** On the ledger's ConfigMap: why the ledger has halted. The ledger writes it. */
  ledgerHalt: 'holdfast.dev/ledger-halt',
  /** On an App: numbers asked for by `scale`, as JSON. */
  scale: 'holdfast.dev/scale',
  /** On an App: how often each service was restarted by hand, as JSON. */
  restarts: 'holdfast.dev/restarts',
  /** On an App: all that the last release of Helm wants, as JSON; and the digest of the one that was taken over. */
  release: 'holdfast.dev/release',
  taken: 'holdfast.dev/taken',
  /** On an App: `true` lets data and passwords go with it. */
  deleteData: 'holdfast.dev/delete-data',
} as const;

/** The port that every instance listens on, and those of Holdfast's own parts. */
export const PORTS = {
  service: 8080,
  state: 8081,
  tls: 8443,
  drain: 9000,
  pins: 1024,
  sessions: 7071,
  ledger: 8082,
  /** Of several servers a proxy listens there, in the pod of each; at the next two the server itself, and the proxy for reads. */
  database: 3306,
  member: 3307,
  databaseReads: 3308,
  /** Servers of a Galera cluster speak with each other there, and get the writes that they lack. */
  group: 4567,
  transfer: 4568,
} as const;

export interface Names {
  readonly database: string;
  /** What the database's servers know each other by. */
  readonly certificate: string;
  /** The last stamp that was seen in the database's data. */
  readonly record: string;
  readonly urls: string;
  readonly generated: string;
  readonly internal: string;
  /** The tokens of services that hand sessions over, a key each. */
  readonly sessions: string;
  readonly ledger: string;
  readonly router: string;
  readonly routers: string;
  readonly routing: string;
  /** What the controller remembers. */
  readonly memory: string;
  service(service: string): string;
  owners(service: string): string;
  migration(hash: string): string;
  contract(hash: string): string;
  trial(hash: string): string;
}

/** The names of everything that belongs to the application `app`. */
export function namesOf(app: string): Names {
  return {
    database: `${app}-database`,
    certificate: `${app}-database-certificate`,
    record: `${app}-database-record`,
    urls: `${app}-urls`,
    generated: `${app}-generated`,
    internal: `${app}-internal`,
    sessions: `${app}-sessions`,
    ledger: `${app}-ledger`,
    router: `${app}-router`,
    routers: `${app}-routers`,
    routing: `${app}-routing`,
    memory: `${app}-holdfast`,
    service: (service) => `${app}-${service}`,
    owners: (service) => `${app}-${service}-owners`,
    // A Job's name is a label of its pods: 63 characters at most, of which the application's has up to 40.
    migration: (hash) => `${app}-migrate-${hash.slice(0, 12)}`,
    contract: (hash) => `${app}-contract-${hash.slice(0, 12)}`,
    trial: (hash) => `${app}-trial-${hash.slice(0, 12)}`,
  };
}

/** The servers of the application's own database: their pods, and the claims of their volumes, as the StatefulSet names them. */
export function databaseServers({ name, database }: App): readonly { pod: string; claim: string }[] {
  const count = database === undefined || database.topology === 'external' ? 0 : database.instances;
  const pods = Array.from({ length: count }, (_, ordinal) => `${namesOf(name).database}-${ordinal}`);
  return pods.map((pod) => ({ pod, claim: `data-${pod}` }));
}

/** The labels of one part of an application; `part` is a service or one of database, migrations, ledger, router. */
export function labelsOf(app: string, part: string, service?: string): Record<string, string> {
  return {
    'app.kubernetes.io/managed-by': 'holdfast',
    'app.kubernetes.io/part-of': app,
    'app.kubernetes.io/name': part,
    [APP_LABEL]: app,
    ...(service === undefined ? {} : { [SERVICE_LABEL]: service }),
  };
}

/** The labels that select the pods of one part; never those that may change. */
export function selectorOf(app: string, part: string, service?: string): Record<string, string> {
  return service === undefined
    ? { 'app.kubernetes.io/name': part, [APP_LABEL]: app }
    : { [APP_LABEL]: app, [SERVICE_LABEL]: service };
}

/** The Lease by which one of the controllers leads. */
export const CONTROLLER_LEASE = 'holdfast-controller';
