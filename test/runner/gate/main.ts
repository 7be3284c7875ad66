/** The release gate: runs the test files that have not passed on the code that they exercise. */
import { hash, randomInt } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { ROOT } from '../../../scripts/packages.ts';
import { updateBundle } from '../../../scripts/update-bundle.ts';
import { summary, withoutSkips, type Outcome } from '../outcome.ts';
import { installFor, prepare } from '../prepare.ts';
import { estimator, record, recordsFile, resultsIn, saveDurations, textOf, type Result } from '../records.ts';
import { runFiles, untilInterrupted, type Run } from '../run-files.ts';
import { matching, testFiles } from '../test-files.ts';
import { inputsOf } from './inputs.ts';
import { countsOf, isInGate } from './select.ts';
import { filesIn, git, treeOf } from './source.ts';
import { verdictOf, type Verdict } from './verdict.ts';

interface Options {
  readonly touched?: string;
  readonly scenario?: string;
  readonly nightly?: true;
  readonly shard?: readonly [number, number];
  readonly again?: true;
  readonly seed?: number;
  readonly status?: true;
  readonly saveDurations?: true;
}

const command = new Command('npm run soak --')
  .description('Runs the test files that have not passed on the code that they exercise.')
  .argument(
    '[names...]',
    'only these packages, or the files whose path contains one, also among those of the night',
  )
  .option('--touched [commit]', 'only files that exercise a change since that commit (default: main)')
  .option(
    '--scenario <names>',
    'only the scenarios of a journey whose name contains one of these, separated by commas; the result is not kept',
  )
  .option('--nightly', 'higher counts, and the tests of other programs')
  .option('--shard <k/n>', 'only the k-th of n shares, for several machines', shard)
  .option('--again', 'also run files that have passed or failed on this code')
  .option('--seed <number>', 'implies --again (default: random, or that of the last failure)', wholeNumber)
  .option('--status', 'run nothing, and exit 1 unless the files have passed')
  .option('--save-durations', "run nothing, and write this machine's durations into the repository")
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
const options = command.parse().opts<Options>();

const texts = new Map<string, string>();
const read = (file: string): string =>
  texts.get(file) ?? texts.set(file, textOf(join(ROOT, file))).get(file) ?? '';
const records = recordsFile();
const earlier = resultsIn(records);
const secondsOf = estimator(earlier, 'soak');
const counts = countsOf(options.nightly === true, process.env);
const tree = treeOf(ROOT);
const source = filesIn(ROOT, tree);
const keys = new Map(chosenFiles().map((file) => [file, keyOf(file)]));
const newSeed = options.seed ?? randomInt(2 ** 31);

if (options.saveDurations) saveDurations(earlier, testFiles(true));
else {
  const isForced = options.again === true || options.seed !== undefined || options.scenario !== undefined;
  const due = [...keys.keys()].filter((file) => isForced || verdictOn(file, earlier) === 'not run');
  if (!options.status && due.length > 0) await untilInterrupted((signal) => runDue(due, signal));
  if (options.scenario === undefined) printStatus();
}

function chosenFiles(): string[] {
  const isWide = options.nightly === true || command.args.length > 0;
  const all = testFiles(true).filter((file) => isWide || isInGate(file));
  const unknown = command.args.find((pattern) => matching(all, [pattern]).length === 0);
  if (unknown !== undefined) command.error(`${unknown} is no package, and no part of a test file's path`);
  const [number, count] = options.shard ?? [1, 1];
  const named = matching(all, command.args).filter((_, index) => index % count === number - 1);
  if (options.touched === undefined) return named;
  const changed = changesSince(typeof options.touched === 'string' ? options.touched : 'main');
  return named.filter((file) => changed.some(inputsOf(file, read)));
}

function changesSince(commit: string): string[] {
  try {
    return git(ROOT, ['diff', '--name-only', '--no-renames', '--end-of-options', commit, tree]).split('\n');
  } catch {
    return command.error(`--touched needs a commit of this clone, and ${commit} is none`);
  }
}

function keyOf(file: string): string {
  const isInput = inputsOf(file, read);
  return hash('sha256', JSON.stringify([counts, source.filter(([path]) => isInput(path))])).slice(0, 16);
}

function resultsOf(file: string, results: readonly Result[]): Result[] {
  return results.filter((result) => result.file === file && result.key === keys.get(file));
}

function verdictOn(file: string, results: readonly Result[]): Verdict {
  return verdictOf(resultsOf(file, results));
}

/** A file keeps the seed that it has failed with, even after a fix, so that it cannot pass by luck. */
function seedOf(file: string): number {
  const last = earlier.findLast((result) => result.file === file && result.seed !== undefined);
  return options.seed ?? (last?.isGreen === false ? last.seed : undefined) ?? newSeed;
}

async function runDue(due: readonly string[], signal: AbortSignal): Promise<void> {
  const minutes = Math.ceil(due.map(secondsOf).reduce((sum, one) => sum + one, 0) / 60);
  console.log(`${due.length} files, which take about ${minutes} min one after another.`);
  installFor(due);
  updateBundle();
  const env = {
    ...(await prepare(due, true, signal)),
    ...counts,
    ...(options.scenario !== undefined && { HOLDFAST_SCENARIO: options.scenario }),
    HOLDFAST_SOAK: '1',
  };
  const run: Run = {
    mode: 'soak',
    envOf: (file) => ({ ...env, HOLDFAST_SEED: String(seedOf(file)) }),
    signal,
    report: (outcome) => keep(withoutSkips(outcome)),
  };
  await runFiles(due, run);
}

function keep(outcome: Outcome): void {
  const { name: file, isGreen, seconds, text } = outcome;
  const output = join(dirname(records), 'failures', `${Date.now()}-${file.replaceAll('/', '-')}.log`);
  if (!isGreen) {
    mkdirSync(dirname(output), { recursive: true });
    writeFileSync(output, text + summary([outcome], seconds));
    console.log(summary([outcome], seconds));
  }
  console.log(`${isGreen ? '✔' : '✖'} ${file} (${seconds.toFixed(0)} s)`);
  if (!isGreen) process.exitCode = 1;
  if (options.scenario !== undefined) return;
  // Tests read the working copy while they run, so an edit meanwhile leaves it unknown what was tested.
  const isInput = inputsOf(file, read);
  const edited = changesSinceStart().find(isInput);
  if (edited !== undefined) console.log(`  It does not count, because ${edited} has changed meanwhile.`);
  const key = edited === undefined ? (keys.get(file) ?? '') : '';
  record(records, {
    file,
    mode: 'soak',
    isGreen,
    seconds,
    key,
    seed: seedOf(file),
    ...(!isGreen && { output }),
  });
}

function changesSinceStart(): string[] {
  return git(ROOT, ['diff', '--name-only', '--no-renames', tree, treeOf(ROOT)])
    .split('\n')
    .filter(Boolean);
}

function printStatus(): void {
  const results = resultsIn(records);
  const open = [...keys.keys()].filter((file) => verdictOn(file, results) !== 'passed');
  for (const file of open) {
    const failure = resultsOf(file, results).findLast(({ isGreen }) => !isGreen);
    const details = failure === undefined ? '' : ` --seed ${failure.seed}, see ${failure.output}`;
    console.log(`${verdictOn(file, results)}: ${file}${details}`);
  }
  console.log(`${keys.size - open.length} of ${keys.size} files have passed.`);
  if (open.length > 0) process.exitCode ??= 1;
}

function shard(text: string): [number, number] {
  const [number = 0, count = 0] = text.split('/').map(wholeNumber);
  if (number >= 1 && number <= count) return [number, count];
  throw new InvalidArgumentError('It must be like 3/12.');
}

function wholeNumber(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a whole number.');
}
