/** Decides which files the gate runs, and with which counts. Pure. */
import { EXCLUSIVE } from '../test-files.ts';
import { inputsOf, withImports, type Read } from './inputs.ts';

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
  DRIVER_CHANGES: [3, 50],
  DRIVER_KILLS: [2, 50],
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
  /^test\/(cluster\/|kubernetes\/(builders|traefik|prometheus-operator)\.|.*(newer-series|second-series|newer-haproxy|real-servers|experiment|scaling-time|settings-catalog|import-wordpress|corpus|differential)\.)/;

/** @param env a count that is set there wins */
export function countsOf(isNightly: boolean, env: NodeJS.ProcessEnv): Record<string, string> {
  return Object.fromEntries(
    Object.entries(COUNTS).map(([name, [gate, nightly]]) => [
      `HOLDFAST_${name}`,
      env[`HOLDFAST_${name}`] ?? String(isNightly ? nightly : gate),
    ]),
  );
}

/** The gate has the tests that `npm test` lacks. The night also repeats those that have a seed or a count. */
export function isInGate(file: string, isNightly: boolean, read: Read): boolean {
  if (file.startsWith('test/runner/')) return false;
  const text = read(file);
  const isLong = file.endsWith('.soak.ts') || text.includes("/soak.ts'");
  if (!isNightly) return isLong && file.startsWith('test/') && !NIGHTLY.test(file);
  return isLong || /\/counts\.ts'|'fast-check'|env\['HOLDFAST_/.test(text);
}

/** Returns the tests that exercise a changed file, with the most relevant first. */
export function touchedBy(changed: readonly string[], tests: readonly string[], read: Read): string[] {
  const texts = new Map(tests.map((test) => [test, read(test).toLowerCase()]));
  const rarity = (word: string): number =>
    Math.log(tests.length / (1 + [...texts.values()].filter((text) => text.includes(word)).length));
  const weights = new Map(changed.flatMap(wordsOf).map((word) => [word, Math.max(0.1, rarity(word))]));
  const scored = tests.flatMap((test) => {
    const exercised = changed.filter(inputsOf(test, read));
    if (exercised.length === 0) return [];
    const own = withImports([test], read, 'test/');
    // A word of a changed path says the most in the test's own path, and little if every test has it.
    const score = exercised
      .flatMap(wordsOf)
      .map(
        (word) =>
          (weights.get(word) ?? 0) * (test.includes(word) ? 4 : Number(texts.get(test)?.includes(word))),
      )
      .reduce((sum, one) => sum + one, 0);
    const bonus = exercised.includes(test) ? 1e6 : Number(exercised.some((file) => own.has(file)));
    return [{ test, score: score + bonus }];
  });
  return scored.toSorted((a, b) => b.score - a.score).map(({ test }) => test);
}

function wordsOf(path: string): string[] {
  const words = path.replace(/\..*/, '').split(/[/-]/).slice(1);
  return [...new Set(words.filter((word) => word.length > 3).map((word) => word.replace(/s$/, '')))];
}

/** Returns the wall time that a file adds to a run, in which two usually run at once. */
export function costOf(file: string, secondsOf: (file: string) => number): number {
  return secondsOf(file) / (EXCLUSIVE.includes(file) ? 1 : 2);
}

/** Takes the files in their order, and skips each that no longer fits. */
export function withinBudget(
  files: readonly string[],
  seconds: number,
  cost: (file: string) => number,
): string[] {
  let left = seconds;
  return files.filter((file) => cost(file) <= left && (left -= cost(file)) >= 0);
}
