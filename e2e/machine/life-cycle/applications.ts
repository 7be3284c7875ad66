/** The features that an application may combine, and the `holdfast.yaml` that they give. */
import { crc32 } from 'node:zlib';
import type { Random } from '@holdfast/testing/random';

export const FEATURES = {
  topology: ['single', 'replication', 'galera'],
  migrations: ['files', 'command'],
  store: ['folder', 's3'],
  volume: [true, false],
  job: [true, false],
  secrets: [true, false],
  settings: [true, false],
  handoff: [true, false],
  ledger: [true, false],
  /** The life begins with the previous release. */
  upgrade: [true, false],
} as const;

type Features = { readonly [Name in keyof typeof FEATURES]: (typeof FEATURES)[Name][number] };

export interface Application extends Omit<Features, 'store'> {
  /** Google's store is a mock on loopback, which only a machine reaches. */
  readonly store: Features['store'] | 'gs';
  /** Without these, it runs on a machine. */
  readonly platform?: 'deploy' | 'helm';
  readonly source?: 'build' | 'image';
  /** Its cluster behaves like a cloud's. */
  readonly isOnCloud?: true;
}

/** Each pair of values of two features is in one of these. A digit is the index of a value, in the order of `FEATURES`. */
export const APPLICATIONS: readonly Application[] = [
  '0000000000',
  '0011100011',
  '0110111101',
  '1001011100',
  '1100001011',
  '1111110110',
  '2001101111',
  '2110010000',
].map(fromDigits);

/** These pair each value of a feature with `deploy`, Helm, `build` and `image`. Helm cannot build. */
export const CLUSTER_APPLICATIONS: readonly Application[] = [
  { ...fromDigits('1110000001'), platform: 'deploy', source: 'build', isOnCloud: true },
  { ...fromDigits('2001111111'), platform: 'deploy', source: 'build' },
  { ...fromDigits('0010101010'), platform: 'deploy', source: 'build' },
  { ...fromDigits('0001010111'), platform: 'deploy', source: 'image', isOnCloud: true },
  { ...fromDigits('0110001101'), platform: 'helm', source: 'image', isOnCloud: true },
  { ...fromDigits('1011110010'), platform: 'helm', source: 'image' },
  { ...fromDigits('2101111111'), platform: 'helm', source: 'image' },
];

function fromDigits(digits: string): Application {
  return applicationOf((values, index) => values[Number(digits[index])]);
}

export function randomApplication(random: Random): Application {
  return applicationOf((values) => random.pick(values));
}

function applicationOf(choose: (values: readonly unknown[], index: number) => unknown): Application {
  const chosen = Object.entries(FEATURES).map(([name, values], index) => [name, choose(values, index)]);
  return Object.fromEntries(chosen) as Features;
}

export function nameOf(application: Application): string {
  return Object.entries(application)
    .flatMap(([name, value]) => (value === false ? [] : [value === true ? name : value]))
    .join(', ');
}

/** What the user changes in the course of a life. */
export interface Release {
  readonly version: string;
  readonly topology: Application['topology'];
  /** One statement for each migration. */
  readonly schema: readonly string[];
  readonly rowFormat: 'dynamic' | 'compact';
  readonly storage?: string;
  readonly routerCpu?: string;
  readonly pauseAt?: readonly number[];
  readonly site?: object;
}

/** The addresses of the S3 server and of a cluster's registry. */
export interface Surroundings {
  readonly endpoint: string | undefined;
  readonly registry?: string;
}

export function backupLocation({ store }: Application): string {
  return store === 'folder' ? '../backups' : `${store}://backups/bank`;
}

export function fileOf(application: Application, release: Release, surroundings: Surroundings): object {
  const { job, ledger, platform } = application;
  return {
    name: 'bank',
    services: {
      web: serviceOf(application, release, surroundings),
      ...(hasCache(application) && { cache: cacheOf(application, surroundings) }),
      ...ratesOf(application, surroundings),
    },
    routes: routesOf(application),
    router: routerOf(application, release),
    database: databaseOf(application, release),
    migrations: migrationsOf(application, release),
    backup: { ...backupOf(application, surroundings), ...(release.site && { site: release.site }) },
    // The schedule is 29 February, so that the job runs only on request.
    ...(job && {
      jobs: { interest: { service: 'web', command: 'node server.cjs interest', schedule: '0 0 29 2 *' } },
    }),
    ...(ledger && { ledger: { store: 'database' } }),
    logs: { size: '1Mi' },
    ...(!application.upgrade && { acknowledge: ['has no primary key'] }),
    testing: true,
    smoke: [{ path: '/ready', headers: { 'x-user': 'smoke' } }],
    ...(platform && clusterKeys(surroundings)),
  };
}

/** Helm cannot upload files, so its user puts each set into a ConfigMap. */
function migrationsOf({ migrations, platform }: Application, { schema }: Release): object | undefined {
  if (schema.length === 0) return undefined;
  if (migrations === 'command') return { run: 'node server.cjs migrate', service: 'web', timeout: '5m' };
  const configMap = `migrations-${crc32(schema.join())}`;
  return { path: './migrations', ...(platform === 'helm' && { configMap }) };
}

/** It records each payment in a second database too. The previous release has only one. */
export function hasAudit({ upgrade }: Application): boolean {
  return !upgrade;
}

function auditMigrations({ migrations, platform }: Application): object {
  return migrations === 'command' || platform === 'helm'
    ? { run: 'node server.cjs migrate-audit' }
    : { path: './audit' };
}

function databaseOnCluster(
  { settings, upgrade, platform, isOnCloud }: Application,
  { topology }: Release,
): object {
  return {
    ...PLACEMENT,
    ...(isOnCloud && topology !== 'single' && { zones: 3 }),
    serviceAccount: 'default',
    resources: { cpu: '50m' },
    ...(settings && !upgrade && { image: 'localhost/holdfast-database:test' }),
    ...(platform === 'helm' && { storageClass: 'standard' }),
  };
}

function databaseOf(application: Application, release: Release): object {
  const { migrations, settings, upgrade, platform } = application;
  const { topology, rowFormat, storage = '1Gi' } = release;
  return {
    topology,
    name: 'payments',
    memory: '32Mi',
    storage,
    ...(hasAudit(application) && { additional: { audit: { migrations: auditMigrations(application) } } }),
    ...(platform && databaseOnCluster(application, release)),
    ...(topology === 'galera' && migrations === 'command' && { writers: 'all' }),
    ...(settings && { settings: { innodb_default_row_format: rowFormat, max_connections: 90 } }),
    ...(topology !== 'single' && {
      instances: 3,
      failoverTimeout: '10s',
      ...(!upgrade && { verify: '0 4 * * *' }),
    }),
  };
}

const ON_LINUX = { matchExpressions: [{ key: 'kubernetes.io/os', operator: 'In', values: ['linux'] }] };
const PLACEMENT = {
  nodeSelector: { 'kubernetes.io/os': 'linux' },
  affinity: {
    nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [ON_LINUX] } },
  },
  tolerations: [{ key: 'dedicated', operator: 'Exists' }],
  priorityClassName: 'system-cluster-critical',
  podLabels: { team: 'bank' },
  podAnnotations: { 'example.org/owner': 'bank' },
};

function routerOf(
  { platform, upgrade, isOnCloud }: Application,
  { routerCpu = '20m', site }: Release,
): object {
  const onCluster = {
    instances: 1,
    service: 'NodePort',
    // The second site is a namespace of the same cluster.
    ...(!site && { nodePort: 30_482 }),
    externalTrafficPolicy: 'Cluster',
    annotations: { 'example.org/owner': 'bank' },
    resources: { cpu: routerCpu },
    ipFamilyPolicy: 'PreferDualStack',
    ...(!upgrade && { grace: '2s', minReady: '1s' }),
    ...(isOnCloud && { service: 'LoadBalancer', grace: '45s', minReady: '35s' }),
    ...(platform === 'deploy' && { ingress: { host: 'bank.example' } }),
  };
  return {
    ...(platform ? onCluster : { host: '127.0.0.1', port: 0 }),
    accessLog: true,
    retryReads: true,
    stripPrefix: ['/api'],
    redirects: { '/old': { to: '/contents' } },
    rateLimits: { '/api': { requests: 1_000 } },
    trustedProxies: ['127.0.0.1'],
    maxHeaderSize: '48Ki',
  };
}

function processOf(
  { handoff, platform, source }: Application,
  { registry }: Surroundings,
  ...words: string[]
): object {
  return {
    run: ['node server.cjs', ...words].join(' '),
    ...(source === 'build' && { build: { context: '.' } }),
    ...(source === 'image' && {
      image: `${registry}/team/bank:1`,
      command: 'node',
      args: ['server.cjs', ...words],
      workingDir: '/',
      podPatch: { spec: { enableServiceLinks: false } },
      user: 10_001,
    }),
    stop: '5s',
    ...(!handoff && !platform && { stopSignal: 'SIGINT' }),
  };
}

function hasCache({ volume, upgrade, source }: Application): boolean {
  return !volume && !upgrade && source !== 'build';
}

/** One application on each platform has an HTTP/2 service. */
export function hasRates(application: Application): boolean {
  return hasCache(application) && application.topology === 'galera';
}

function ratesOf(application: Application, surroundings: Surroundings): object {
  const rates = { ...processOf(application, surroundings, 'rates'), protocol: 'h2c', instances: { min: 1 } };
  return hasRates(application) ? { rates } : {};
}

function routesOf(application: Application): object {
  return { '/': 'web', '/api': 'web', ...(hasRates(application) && { '/rates': 'rates' }) };
}

function cacheOf(application: Application, surroundings: Surroundings): object {
  return {
    ...processOf(application, surroundings, 'cache'),
    protocol: 'tcp',
    ports: { admin: { port: 9121 } },
    databaseAccount: false,
    ledgerAccess: 'append',
    strategy: 'recreate',
    instances: { min: 1 },
  };
}

/** Each release then takes half a minute longer, so only one application each has canaries with `up`, `deploy` and Helm. */
export function hasCanaries({ migrations, handoff, job, upgrade, platform, topology }: Application): boolean {
  return platform === 'helm' ? topology === 'galera' : migrations === 'command' && handoff && job && !upgrade;
}

function rolloutOf(application: Application, { pauseAt }: Release): object {
  return hasCanaries(application) ? { rollout: { steps: [50], hold: '1s', pauseAt } } : {};
}

function serviceOf(application: Application, release: Release, surroundings: Surroundings): object {
  const { migrations, volume, secrets, handoff, platform, upgrade } = application;
  return {
    ...processOf(application, surroundings),
    instances: { min: 2, max: 3 },
    health: { ready: '/ready', start: '20s' },
    stateful: { key: { header: 'x-user' }, handoff, drain: handoff ? '1m' : '1s' },
    ...(secrets && !upgrade && { envFrom: [{ secret: 'mail' }] }),
    ...rolloutOf(application, release),
    databaseVariables: 'url',
    ...(hasAudit(application) && { databases: ['payments', 'audit'] }),
    ...(hasCache(application) && { dependsOn: ['cache'] }),
    ...(migrations === 'files' && !upgrade && { spreadReads: true }),
    ...(migrations === 'command' && volume && { changesSchema: true }),
    ...(platform && { ...PLACEMENT, serviceAccount: 'default', port: 8000 }),
    resources: { cpu: '50m', memory: '128Mi' },
    env: variablesOf(application, release),
    ...(platform === 'deploy' && { files: { '/etc/motd': { file: './Dockerfile' } } }),
    ...(volume && volumeKeys(application)),
  };
}

/** Its only instance has a volume that only one node can use, and keeps no sessions. */
export function hasDisk({ isOnCloud, volume, handoff }: Application): boolean {
  return isOnCloud === true && volume && !handoff;
}

function volumeKeys(application: Application): object {
  const receipts = { path: '/receipts' };
  if (hasDisk(application))
    return {
      volumes: { receipts },
      instances: { min: 1, max: 1 },
      strategy: 'recreate',
      stateful: undefined,
    };
  return { volumes: { receipts: { ...receipts, ...(application.isOnCloud && { storageClass: 'shared' }) } } };
}

function variablesOf({ migrations, secrets }: Application, { version, schema }: Release): object {
  return {
    VERSION: { value: version },
    ...(migrations === 'command' && { SCHEMA: { value: JSON.stringify(schema) } }),
    ...(secrets && { TOKEN: { generate: 16 }, MAIL: { secret: 'mail', key: 'password' } }),
  };
}

function recentBackupKeys({ settings, platform, isOnCloud }: Application): object {
  return {
    userSecrets: true,
    ...(settings && { interval: '2s' }),
    ...(platform && !isOnCloud && { scratch: 'node' }),
  };
}

function backupOf(application: Application, { endpoint }: Surroundings): object {
  const { store, platform, upgrade } = application;
  return {
    to: backupLocation(application),
    keep: '7d',
    schedule: '0 3 * * *',
    verify: '0 5 1 1 *',
    ...(store === 's3' && platform && { serviceAccountAnnotations: { 'example.org/role': 'backup' } }),
    ...(!upgrade && recentBackupKeys(application)),
    endpoint: store === 'folder' ? undefined : endpoint,
    ...(store === 's3' && { region: 'us-east-1', ...(platform && { secret: 's3' }) }),
    ...(store === 'folder' && platform && { storage: '1Gi', storageClass: 'standard' }),
  };
}

function clusterKeys({ registry }: Surroundings): object {
  return {
    environments: { production: { context: '.', namespace: 'bank', registry: `http://${registry}/team` } },
    networkPolicy: { enabled: true },
    ...PLACEMENT,
    serviceAccount: 'default',
    resources: { cpu: '20m' },
  };
}
