/** The release gate: runs the long test files that have not passed on the code that they exercise. */
import { hash, randomInt } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { root } from '../../../scripts/set-up.js';
import { summary, withoutSkips, type Outcome } from '../outcome.ts';
import { installFor, prepare } from '../prepare.ts';
import { estimator, record, recordsFile, resultsIn, saveDurations, textOf, type Result } from '../records.ts';
import { runFiles, runOneByOne, untilInterrupted, type Run } from '../run-files.ts';
import { matching, testFiles } from '../test-files.ts';
import { inputsOf } from './inputs.ts';
import { costOf, countsOf, isInGate, touchedBy, withinBudget } from './select.ts';
import { filesIn, git, treeOf } from './source.ts';

interface Options {
  readonly touched?: string;
  readonly budget?: number;
  readonly nightly?: true;
  readonly shard?: readonly [number, number];
  readonly again?: true;
  readonly seed?: number;
  readonly status?: true;
  readonly saveDurations?: true;
}

const command = new Command('npm run soak --')
  .description('Runs the long test files that have not passed on the code that they exercise.')
  .argument('[patterns...]', 'only the files whose path contains one, also among those of the night')
  .option('--touched [commit]', 'only files that exercise a change since that commit (default: main)')
  .option(
    '--budget <minutes>',
    'leave out the least relevant files (default with --touched: 30)',
    wholeNumber,
  )
  .option('--nightly', 'higher counts, new seeds for the short tests, and the tests of other programs')
  .option('--shard <k/n>', 'only the k-th of n shares, for several machines', shard)
  .option('--again', 'also run files that have passed')
  .option('--seed <number>', 'implies --again (default: random, or that of the last failure)', wholeNumber)
  .option('--status', 'run nothing, and exit 1 unless the files have passed')
  .option('--save-durations', "run nothing, and write this machine's durations into the repository")
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
const options = command.parse().opts<Options>();

const texts = new Map<string, string>();
const read = (file: string): string =>
  texts.get(file) ?? texts.set(file, textOf(join(root, file))).get(file) ?? '';
const records = recordsFile();
const earlier = resultsIn(records);
const cost = (file: string): number => costOf(file, secondsOf);
const secondsOf = estimator(earlier, 'soak');
const counts = countsOf(options.nightly === true, process.env);
const tree = treeOf(root);
const source = filesIn(root, tree);
const keys = new Map(chosenFiles().map((file) => [file, keyOf(file)]));
const newSeed = options.seed ?? randomInt(2 ** 31);

if (options.saveDurations) saveDurations(earlier, testFiles(root, true));
else {
  const isForced = options.again ?? options.seed !== undefined;
  const open = [...keys.keys()].filter(
    (file) => isForced || resultsOf(file, earlier).at(-1)?.isGreen !== true,
  );
  const minutes = options.budget ?? (options.touched === undefined ? Infinity : 30);
  const due = withinBudget(open, 60 * minutes, cost);
  if (!options.status && due.length > 0) await untilInterrupted((signal) => runDue(due, signal));
  printStatus(open.filter((file) => !due.includes(file)));
}

function chosenFiles(): string[] {
  const isWide = options.nightly === true || command.args.length > 0;
  const all = testFiles(root, true).filter((file) => isInGate(file, isWide, read));
  const unknown = command.args.find((pattern) => matching(all, [pattern]).length === 0);
  if (unknown !== undefined) command.error(`no long test file has ${unknown} in its path`);
  const [number, count] = options.shard ?? [1, 1];
  const named = matching(all, command.args).filter((_, index) => index % count === number - 1);
  if (options.touched === undefined) return named;
  return touchedBy(changesSince(typeof options.touched === 'string' ? options.touched : 'main'), named, read);
}

function changesSince(commit: string): string[] {
  try {
    return git(root, ['diff', '--name-only', '--no-renames', '--end-of-options', commit, tree]).split('\n');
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

/** A file keeps the seed that it has failed with, even after a fix, so that it cannot pass by luck. */
function seedOf(file: string): number {
  const last = earlier.findLast((result) => result.file === file && result.seed !== undefined);
  return options.seed ?? (last?.isGreen === false ? last.seed : undefined) ?? newSeed;
}

async function runDue(due: readonly string[], signal: AbortSignal): Promise<void> {
  console.log(
    `${due.length} files, about ${minutesOf(due)} min. The first time, preparing takes several more.`,
  );
  installFor(due);
  const env = { ...(await prepare(due, true, signal)), ...counts, HOLDFAST_SOAK: '1' };
  const failed = new Set<string>();
  const run: Run = {
    mode: 'soak',
    envOf: (file) => ({ ...env, HOLDFAST_SEED: String(seedOf(file)) }),
    signal,
    report: (outcome) => void (keep(withoutSkips(outcome)) || failed.add(outcome.name)),
  };
  await runFiles(due, run);
  if (failed.size > 0) console.log('Running each failed file again, alone.');
  await runOneByOne([...failed], run);
}

/** @returns whether the file has passed */
function keep(outcome: Outcome): boolean {
  const { name: file, isGreen, seconds, text } = outcome;
  const output = join(dirname(records), 'failures', `${Date.now()}-${file.replaceAll('/', '-')}.log`);
  if (!isGreen) {
    mkdirSync(dirname(output), { recursive: true });
    writeFileSync(output, text + summary([outcome], seconds));
    console.log(summary([outcome], seconds));
  }
  console.log(`${isGreen ? '✔' : '✖'} ${file} (${seconds.toFixed(0)} s)`);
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
  return isGreen;
}

function changesSinceStart(): string[] {
  return git(root, ['diff', '--name-only', '--no-renames', tree, treeOf(root)])
    .split('\n')
    .filter(Boolean);
}

function printStatus(leftOut: readonly string[]): void {
  const results = resultsIn(records);
  const counted = [...keys.keys()].filter((file) => !leftOut.includes(file));
  const open = counted.filter((file) => resultsOf(file, results).at(-1)?.isGreen !== true);
  for (const file of counted) {
    const failure = resultsOf(file, results).findLast(({ isGreen }) => !isGreen);
    if (failure !== undefined)
      console.log(
        `${open.includes(file) ? 'failed' : 'flaky'}: ${file} --seed ${failure.seed}, see ${failure.output}`,
      );
    else if (open.includes(file)) console.log(`not run: ${file}`);
  }
  if (leftOut.length > 0)
    console.log([`Left out for the budget, about ${minutesOf(leftOut)} min:`, ...leftOut].join('\n  '));
  console.log(`${counted.length - open.length} of ${counted.length} files have passed.`);
  if (open.length > 0) process.exitCode ??= 1;
}

function minutesOf(files: readonly string[]): number {
  return Math.ceil(files.map(cost).reduce((sum, one) => sum + one, 0) / 60);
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
