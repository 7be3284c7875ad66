/** The parts of the release gate. Each is meant to take at most 20 minutes on two cores. */
import { EXCLUSIVE } from '../test-files.ts';

export interface Part {
  /** Path prefixes, with the slowest files first. A file belongs to the part with the longest prefix that matches. */
  readonly tests: readonly string[];
  /** Path prefixes of the code whose faults the part would find. Its tests and what they import in `test/` count too. */
  readonly sources: readonly string[];
  /** The repetitions of its tests, which read them from the variables HOLDFAST_NAME. Each run has another seed, so nightly runs add up. */
  readonly counts?: Readonly<Record<string, number>>;
  /** Its tests count failed requests or missed deadlines, which a second cluster on the same two cores would cause. */
  readonly isSerial?: boolean;
}

const cluster = (...names: string[]): string[] => names.map((name) => `test/kubernetes/${name}.`);

const MACHINE = [
  ...['platform/machine', 'client/machine', 'daemon/local', 'controller', 'scaling', 'cli'].map(inSource),
  'examples/',
];
const DATABASE = ['src/database/', 'src/daemon/agent.ts', 'src/client/database/'];
const MACHINE_DATABASE = [...DATABASE, 'src/platform/machine/database/'];
const BACKUP = ['src/backup/', 'src/database/backup/', 'src/client/backup/', 'src/daemon/backup.ts'];
const MACHINE_BACKUP = [...BACKUP, 'src/database/compare/', 'src/platform/machine/backup/'];
const ROUTING = ['src/routing/', 'src/protocol/', 'src/daemon/router/', 'src/daemon/drain/'];
const OPERATOR = ['src/platform/kubernetes/', 'src/daemon/operator/', 'src/controller/', 'src/kube/'];
const CLUSTER_LIFE = ['src/', 'bin/', 'charts/', 'images/'];
const CLUSTER_COMMANDS = [...OPERATOR, 'src/client/kubernetes/', 'src/drill/', 'src/migration/'];
const DEPLOYMENT = [
  'src/client/kubernetes/',
  'src/kube/',
  'charts/',
  'images/',
  '.github/',
  'docs/getting-started/kubernetes-quick-start.md',
  'docs/kubernetes/installation.md',
  'docs/kubernetes/clouds.md',
];
const CLUSTER_BACKUP = [...BACKUP, ...ROUTING, 'src/client/kubernetes/restore/', 'src/platform/kubernetes/'];
const RELEASES = [
  ...ROUTING,
  ...OPERATOR,
  ...['migration', 'capacity', 'drill', 'load', 'daemon/load'].map(inSource),
];

const SITES = [...BACKUP, ...DATABASE, ...ROUTING, ...OPERATOR, 'src/client/', 'src/platform/'];

export const PARTS: Readonly<Record<string, Part>> = {
  // No other part may run beside these files, so they are together and come first.
  'heavy-load': {
    tests: EXCLUSIVE,
    sources: [
      ...MACHINE,
      ...MACHINE_DATABASE,
      ...ROUTING,
      ...['capacity', 'drill', 'load', 'dashboard', 'session', 'platform/handoff'].map(inSource),
    ],
    counts: { SESSIONS: 5_000 },
  },
  'life-cycle': {
    tests: ['test/life-cycle/'],
    sources: ['src/', 'bin/', 'package-lock.json', 'scripts/bundle.js'],
  },
  'kubernetes-life-cycle': {
    tests: cluster('life-helm', 'life-deploy', 'lost-machine', 'volume-claims'),
    sources: CLUSTER_LIFE,
  },
  'kubernetes-long-lives': {
    tests: cluster('life-upgrade', 'cloud-lost-node'),
    sources: CLUSTER_LIFE,
  },
  'kubernetes-cloud': {
    tests: cluster('cloud-autoscaler', 'cloud-new-node'),
    sources: [...CLUSTER_LIFE, 'test/cluster/'],
  },
  'kubernetes-counterparts': {
    tests: ['test/cluster/arm64.', ...cluster('builders', 'traefik', 'prometheus-operator')],
    sources: [
      'src/client/kubernetes/deploy/',
      'src/platform/kubernetes/objects/',
      'src/routing/router/',
      'charts/',
      'images/',
    ],
  },
  controller: {
    tests: [
      'test/database/simulation/',
      'test/simulation/',
      'test/backup/simulation/',
      'test/compose/',
      'src/',
    ],
    sources: [...OPERATOR, 'src/scaling/', 'src/app/', 'src/base/', ...DATABASE, ...BACKUP],
    counts: {
      RUNS: 200,
      CONTROLLER_FAULTS: 10_000,
      STORIES: 25,
      TABLE_HISTORIES: 20,
      ARCHIVE_STORIES: 25,
      SIMULATIONS: 100,
    },
  },
  routing: {
    tests: ['test/handoff/', 'test/routing-cluster/', 'test/routing/', 'test/session/'],
    sources: [...ROUTING, 'src/session/', 'src/platform/handoff/'],
    counts: { KEYS: 20_000, SIMULATIONS: 500, CUTS: 8, LIES: 1, AWAY_SECONDS: 30 },
  },
  migration: {
    tests: [
      ...['migration/recorded-corpus', 'ledger/several-servers', 'migration/galera'].map(
        (name) => `test/${name}.`,
      ),
      'test/migration/',
      'test/ledger/',
    ],
    sources: ['src/migration/', 'src/ledger/', 'src/database/sql/', 'src/daemon/ledger.ts'],
    counts: {
      KILLS: 60,
      BACKFILL_KILLS: 20,
      CONNECTION_CUTS: 20,
      MIGRATORS: 10,
      RECORDED_CHANGES: 400,
      DATA_MEGABYTES: 50,
      GALERA_ROUNDS: 10,
      GALERA_KILLS: 12,
    },
  },
  backup: {
    tests: [...['recovery', 'quiet-store'].map(inBackup), 'test/backup/'],
    sources: MACHINE_BACKUP,
  },
  restores: {
    tests: ['point-in-time', 'store-and-restore-failures', 'topologies'].map(inBackup),
    sources: MACHINE_BACKUP,
    counts: { RESTORES: 8 },
  },
  failover: {
    tests: [
      ...['bad-volumes', 'fault-scenarios', 'faults', 'storage-faults', 'migration-failover'].map(inDatabase),
      inDatabase('slowness'),
    ],
    sources: MACHINE_DATABASE,
    counts: { DATABASE_FAULTS: 6, MIGRATION_FAILOVERS: 2 },
  },
  database: {
    tests: [...['galera', 'topology', 'partitions', 'tables', 'power-cut'].map(inDatabase), 'test/database/'],
    sources: MACHINE_DATABASE,
    counts: { POWER_CUTS: 5, SWITCHOVERS: 5, TOPOLOGY_CHANGES: 4 },
  },
  'database-checks': {
    tests: ['verify', 'server-dependent/random-changes', 'negative-controls'].map(inDatabase),
    sources: [...MACHINE_DATABASE, 'src/migration/'],
    counts: { RANDOM_CHANGE_ROUNDS: 2 },
  },
  mariadb: {
    tests: [
      'test/database/newer-series.',
      'test/migration/second-series.',
      'test/database/server-dependent/',
      'test/machine/mariadb-upgrade.',
    ],
    sources: [...MACHINE_DATABASE, 'src/migration/'],
    counts: { DATABASE_FAULTS: 3, POWER_CUTS: 5, SECOND_SERIES_KILLS: 20 },
  },
  machine: {
    tests: [...['kill', 'storage-faults', 'topology', 'upgrade'].map(inMachine), 'test/machine/'],
    sources: MACHINE,
    counts: { CONTROLLER_KILLS: 10 },
  },
  'machine-services': {
    tests: ['test/example/', 'test/machine-services/', 'test/metrics/', 'test/dashboard/'],
    sources: [...MACHINE, ...['capacity', 'drill', 'load', 'dashboard'].map(inSource)],
  },
  'kubernetes-install': {
    tests: cluster('upgrade', 'install', 'first-deploy'),
    sources: DEPLOYMENT,
  },
  'kubernetes-deploy': {
    tests: [
      ...cluster('documented-commands'),
      'test/cluster/',
      ...cluster(
        'registry',
        'export',
        'permissions',
        'missing-prerequisites',
        'charts',
        'api-client',
        'environments',
      ),
      'test/charts/',
    ],
    sources: DEPLOYMENT,
  },
  'kubernetes-moving-in': {
    tests: cluster('from-compose', 'moving-in', 'import', 'one-off-commands'),
    sources: [
      ...['app/init', 'app/jobs', 'migration', 'client/volumes', 'client/secrets', 'client/kubernetes'].map(
        inSource,
      ),
      ...DATABASE,
      ...ROUTING,
      ...OPERATOR,
      'docs/getting-started/from-compose-to-a-cluster.md',
    ],
  },
  'kubernetes-database': {
    tests: [
      ...cluster('galera', 'replication', 'database-settings'),
      ...cluster('lost-volumes', 'rotation', 'storage-faults'),
    ],
    sources: [...DATABASE, 'src/platform/kubernetes/', 'src/migration/'],
    counts: { GALERA_ENDS: 2 },
  },
  'kubernetes-backup': {
    tests: cluster('backup', 'volume-backup', 'volume-changes'),
    sources: CLUSTER_BACKUP,
  },
  'kubernetes-recovery': {
    tests: cluster('disaster-recovery', 'wordpress', 'service-keys'),
    sources: CLUSTER_BACKUP,
  },
  'kubernetes-rollouts': {
    tests: cluster('migrations', 'handoff', 'https', 'host-routes'),
    sources: RELEASES,
    isSerial: true,
  },
  canaries: {
    tests: [...cluster('canary'), 'test/canary/'],
    sources: [...RELEASES, ...['scaling', 'platform', 'client'].map(inSource)],
    isSerial: true,
  },
  sites: {
    tests: ['test/site/'],
    sources: SITES,
  },
  'kubernetes-sites': { tests: cluster('site-move', 'site-example'), sources: SITES, isSerial: true },
  'kubernetes-releases': {
    tests: cluster('nodes', 'capacity', 'pods', 'release', 'address-family', 'scaling-by-load', 'zones'),
    sources: RELEASES,
  },
  'kubernetes-drills': {
    tests: cluster('network-policies', 'drills'),
    sources: [...ROUTING, ...OPERATOR, ...['capacity', 'drill', 'load', 'daemon/load'].map(inSource)],
    isSerial: true,
  },
  'kubernetes-eviction': {
    tests: cluster('eviction'),
    sources: [...DATABASE, ...OPERATOR, 'src/migration/'],
    isSerial: true,
  },
  'kubernetes-controller': {
    tests: cluster('controller', 'commands', 'placement'),
    sources: CLUSTER_COMMANDS,
    counts: { CONTROLLER_KILLS: 5 },
  },
  'kubernetes-services': {
    tests: [...cluster('killed-drills'), 'test/kubernetes/'],
    sources: CLUSTER_COMMANDS,
  },
};

function inSource(folder: string): string {
  return `src/${folder}/`;
}

function inBackup(name: string): string {
  return `test/backup/${name}.`;
}

function inDatabase(name: string): string {
  return `test/database/${name}.`;
}

function inMachine(name: string): string {
  return `test/machine/${name}.`;
}
