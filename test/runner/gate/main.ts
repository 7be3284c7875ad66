/** The release gate: runs the long tests part by part, and resumes where an earlier run on the same source stopped. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { environment, node, root } from '../../../scripts/set-up.js';
import { testFiles } from '../test-files.ts';
import { PARTS } from './parts.ts';
import {
  dueFiles,
  git,
  latestRuns,
  record,
  recordsFile,
  recordsIn,
  RESULTS_VARIABLE,
  sourceOf,
  textOf,
  withAttempt,
  type Attempt,
  type FileResult,
  type Run,
} from './records.ts';
import { filesByPart, isLong, touchedParts } from './select.ts';

interface Options {
  readonly seed?: number;
  readonly again?: true;
  readonly status?: true;
  readonly touched?: string;
  readonly list?: true;
  readonly [count: string]: unknown;
}

/** A part that takes longer should be split. */
const LIMIT_SECONDS = 20 * 60;
const COUNTS = [...new Set(Object.values(PARTS).flatMap(({ counts = {} }) => Object.keys(counts)))];

const command = new Command('npm run soak --')
  .description('Runs the parts of the release gate that have not passed on this source yet.')
  .argument('[parts...]', `any of: ${Object.keys(PARTS).join(', ')}`)
  .option('--touched <commit>', 'only the parts that the changes since that commit touch')
  .option('--status', 'run nothing, and exit 1 unless the parts have passed')
  .option('--list', 'run nothing, and print the names of the parts as JSON')
  .option('--again', 'also run parts that have passed')
  .option('--seed <number>', 'implies --again (default: random)', wholeNumber)
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
const countOptions = COUNTS.map((name) => {
  const option = command.createOption(`--${name.toLowerCase().replaceAll('_', '-')} <count>`);
  command.addOption(option.argParser(wholeNumber));
  return [name, option.attributeName()] as const;
});
const options = command.parse().opts<Options>();
const ownCounts = Object.fromEntries(
  countOptions.flatMap(([name, key]) => (options[key] === undefined ? [] : [[name, Number(options[key])]])),
);

const read = (file: string): string => textOf(join(root, file));
const long = testFiles(root, true).filter((file) => isLong(file, PARTS, read));
const files = filesByPart(long, PARTS);
const records = recordsFile(process.env);
const source = sourceOf(root);
const parts = chosenParts();

if (options.list) console.log(JSON.stringify(parts));
else {
  const runs = latestRuns(records, source);
  const isForced = options.again ?? (options.seed !== undefined || Object.keys(ownCounts).length > 0);
  for (const part of options.status ? [] : parts)
    if (isForced) runs.set(part, runPart(part, undefined));
    else if (runs.get(part)?.hasPassed !== true) runs.set(part, runPart(part, runs.get(part)));
  console.log(['', ...parts.map((part) => lineOf(part, runs.get(part)))].join('\n'));
  process.exitCode = parts.every((part) => runs.get(part)?.hasPassed) ? 0 : 1;
}

function chosenParts(): string[] {
  const unknown = command.args.find((part) => !Object.hasOwn(PARTS, part));
  if (unknown !== undefined) command.error(`there is no part ${unknown}: ${Object.keys(PARTS).join(', ')}`);
  const named = command.args.length > 0 ? command.args : Object.keys(PARTS);
  if (options.touched === undefined) return named;
  const touched = touchedParts(changesSince(options.touched), PARTS, files, read);
  return named.filter((part) => touched.includes(part));
}

function changesSince(commit: string): string[] {
  try {
    return git(root, ['diff', '--name-only', '--no-renames', '--end-of-options', commit, source]).split('\n');
  } catch {
    return command.error(`--touched needs a commit of this clone, and ${commit} is none`);
  }
}

/** @param before the last run on this source. Its seed is kept, so that a fault which that seed finds cannot pass by luck. */
function runPart(part: string, before: Run | undefined): Run {
  const seed = before?.seed ?? options.seed ?? Math.floor(Math.random() * 2 ** 31);
  const due = dueFiles(files.get(part) ?? [], before);
  console.log(`\n${part}: ${due.length} files, --seed ${seed}`);
  const [began, commit] = [performance.now(), git(root, ['rev-parse', '--short', 'HEAD'])];
  const { end, results } = runFiles(due, {
    ...variablesOf(part),
    ...ownCounts,
    SEED: seed,
  });
  const seconds = Math.round((performance.now() - began) / 1000);
  const progress = withAttempt(before, { end, results, seconds });
  const run = { part, source, commit, seed, ...progress, at: new Date().toISOString() };
  // A repeat that is interrupted before it has shown anything leaves the earlier result as it is.
  if (end !== 'interrupted' || results.length > 0) keep(run);
  if (end === 'interrupted') process.exit(130);
  return run;
}

function runFiles(
  due: readonly string[],
  variables: Readonly<Record<string, number>>,
): Omit<Attempt, 'seconds'> {
  const env = Object.entries(variables).map(([name, value]) => [`HOLDFAST_${name}`, String(value)] as const);
  const folder = mkdtempSync(join(tmpdir(), 'gate-'));
  const file = join(folder, 'results.jsonl');
  // Ctrl-C reaches the runner too. This process outlives it, to record the files that have ended.
  const ignore = (): void => undefined;
  process.on('SIGINT', ignore);
  const { status } = spawnSync(node, [join(root, 'test', 'runner', 'main.ts'), ...due], {
    cwd: root,
    env: { ...environment(), ...Object.fromEntries(env), [RESULTS_VARIABLE]: file },
    stdio: 'inherit',
  });
  process.off('SIGINT', ignore);
  const results = recordsIn<FileResult>(file);
  rmSync(folder, { recursive: true });
  if (status === null || status === 130) return { end: 'interrupted', results };
  return { end: status === 0 ? 'passed' : 'failed', results };
}

function keep(run: Run): void {
  if (Object.keys(ownCounts).length > 0)
    console.log('Not recorded, because the counts are not the usual ones.');
  else if (sourceOf(root) === source) record(records, run);
  else console.log('Not recorded, because the source has changed meanwhile.');
}

function variablesOf(part: string): Record<string, number> {
  const { counts, isSerial } = PARTS[part] ?? {};
  return { ...counts, SOAK: 1, NO_SKIPS: 1, ...(isSerial === true && { CLUSTERS: 1 }) };
}

function lineOf(part: string, run: Run | undefined): string {
  if (run === undefined) return `- ${part.padEnd(20)} not run on this source`;
  const { hasPassed, seconds, seed, commit, failed = [] } = run;
  const time = `${(seconds / 60).toFixed(1).padStart(5)} min${seconds > LIMIT_SECONDS ? ' (too long)' : ''}`;
  const failures = failed.map((file) => `\n    ${hasPassed ? 'flaky' : 'failed'}: ${file}`);
  const unfinished = run.passed === undefined ? '✖' : '…';
  return `${hasPassed ? '✔' : unfinished} ${part.padEnd(20)} ${time}  --seed ${seed}  ${commit}${failures.join('')}`;
}

function wholeNumber(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a whole number.');
}
