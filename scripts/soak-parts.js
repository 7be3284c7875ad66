// What `npm run soak` runs, by the names of its parts.

/** For each part: the paths of its tests, and the counts that they get through environment variables. */
export const PARTS = {
  app: {
    'src/base/': {},
    'src/app/': {},
    'src/kube/': {},
    'src/platform/': {},
    'src/client/': {},
    'src/daemon/': {},
    'src/migration/': {},
  },
  controller: {
    'src/controller/': { RUNS: 5_000 },
    'test/simulation/many-faults.': { CONTROLLER_FAULTS: 1_000_000 },
    'test/simulation/processes/': { STORIES: 500 },
  },
  routing: {
    'src/routing/': { TABLE_HISTORIES: 200 },
    'test/routing/': { KEYS: 20_000 },
    'test/routing-cluster/': {},
  },
  migration: {
    'test/migration/kill.': { KILLS: 1_000 },
    'test/migration/backfill-kill.': { BACKFILL_KILLS: 300 },
    'test/migration/cut.': { CONNECTION_CUTS: 300 },
    'test/migration/several.': { MIGRATORS: 200 },
    'test/migration/recorded-corpus.': { RECORDED_CHANGES: 1_000 },
    'test/migration/data-file.': { DATA_MEGABYTES: 50 },
    'test/migration/second-series.': { SECOND_SERIES_KILLS: 200 },
    'test/migration/corpus/': {},
    'test/migration/take-over-commands.': {},
    'test/migration/full-disk.': {},
    'test/migration/galera': { GALERA_ROUNDS: 200, GALERA_KILLS: 200 },
  },
  ledger: { 'src/ledger/': {}, 'test/ledger/': {} },
  backup: {
    'src/backup/': {},
    'test/backup/simulation/': { ARCHIVE_STORIES: 300 },
    'test/backup/stores.': {},
    'test/backup/restore.': {},
    'test/backup/snapshots.': {},
    'test/backup/changing-files.': {},
    'test/backup/volumes.': {},
  },
  'backup-faults': { 'test/backup/troubles.': {}, 'test/backup/fault-model.': {} },
  'backup-contents': {
    'test/backup/every-kind.': {},
    'test/backup/exact-values.': {},
    'test/backup/verify.': {},
    'test/backup/compare-volumes.': {},
  },
  'backup-topologies': { 'test/backup/topologies.': {}, 'test/backup/points.': {} },
  recovery: { 'test/backup/recovery.': {} },
  machine: {
    'test/machine/': { CONTROLLER_KILLS: 60 },
    'test/machine-services/': {},
    'test/database/': { DATABASE_FAULTS: 60, MIGRATION_FAILOVERS: 10 },
  },
  'power-cut': { 'test/database/power-cut.': { POWER_CUTS: 70 } },
  divergence: { 'test/database/server-dependent/': { RANDOM_CHANGE_ROUNDS: 5 } },
  session: { 'test/session/': { SIMULATIONS: 20_000 } },
  handoff: { 'test/handoff/': { CUTS: 32, SESSIONS: 5_000, LIES: 2, AWAY_SECONDS: 180 } },
  example: { 'test/example/': {}, 'test/metrics/': {}, 'test/dashboard/': {} },
  /** All tests that need a cluster, as `npm run test:kubernetes` runs them. */
  kubernetes: { 'test/kubernetes': {}, 'test/cluster/': {}, 'test/charts/': {} },
};
