/** Decides which files the gate runs, and with which counts. Pure. */

/** The repetitions in the gate and at night, which tests read from HOLDFAST_NAME. Each run has another seed, so they add up. */
const COUNTS: Readonly<Record<string, readonly [gate: number, nightly: number]>> = {
  ARCHIVE_STORIES: [5, 25],
  AWAY_SECONDS: [8, 30],
  BACKFILL_KILLS: [3, 20],
  CONTROLLER_FAULTS: [1_500, 10_000],
  CONTROLLER_KILLS: [2, 10],
  CUTS: [4, 8],
  DATA_MEGABYTES: [4, 50],
  DATABASE_FAULTS: [3, 6],
  DRIVER_CHANGES: [25, 50],
  DRIVER_KILLS: [10, 50],
  GALERA_ENDS: [1, 2],
  GALERA_KILLS: [4, 12],
  GALERA_ROUNDS: [3, 10],
  KEYS: [600, 20_000],
  KILLS: [8, 60],
  LEDGER_ROUNDS: [2, 15],
  LIFE_DECKS: [1, 2],
  MIGRATION_FAILOVERS: [1, 2],
  POWER_CUTS: [3, 5],
  RANDOM_CHANGE_ROUNDS: [1, 2],
  RECORDED_CHANGES: [2, 400],
  RESTORES: [2, 8],
  RUNS: [50, 200],
  SECOND_SERIES_KILLS: [4, 20],
  SESSIONS: [500, 5_000],
  SIMULATIONS: [25, 500],
  STORIES: [5, 25],
  SWITCHOVERS: [2, 5],
  TABLE_HISTORIES: [4, 20],
  TOPOLOGY_CHANGES: [2, 4],
};

/** These test other people's programs or the test cluster itself, which a change of Holdfast rarely affects, or are benchmarks. */
const NIGHTLY =
  /^test\/cluster\/|\/(newer-series|newer-haproxy|real-servers|experiment|scaling-time|settings-catalog|import-wordpress|corpus|differential|client-test)\.soak\./;

/** @param env a count that is set there wins */
export function countsOf(isNightly: boolean, env: NodeJS.ProcessEnv): Record<string, string> {
  return Object.fromEntries(
    Object.entries(COUNTS).map(([name, [gate, nightly]]) => [
      `HOLDFAST_${name}`,
      env[`HOLDFAST_${name}`] ?? String(isNightly ? nightly : gate),
    ]),
  );
}

/** The gate has every test that checks Holdfast. The night adds those of other people's programs. */
export function isInGate(file: string): boolean {
  return !NIGHTLY.test(file);
}
