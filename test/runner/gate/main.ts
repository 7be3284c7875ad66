/** The release gate: runs the long tests part by part, and resumes where an earlier run on the same source stopped. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { environment, node, root } from '../../../scripts/set-up.js';
import { SLOTS } from '../held-clusters.ts';
import { untilIdle } from '../idle-cpus.ts';
import { prepare, PREPARED_VARIABLE } from '../prepare.ts';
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
import { sideBySide, type DuePart } from './schedule.ts';
import { filesByPart, isLong, touchedParts } from './select.ts';

interface Options {
  readonly jobs: number;
  readonly seed?: number;
  readonly again?: true;
  readonly status?: true;
  readonly touched?: string;
  readonly list?: true;
  readonly [count: string]: unknown;
}

interface PartRun extends DuePart {
  readonly part: string;
  /** The last run on this source. Its seed is kept, so that a fault which that seed finds cannot pass by luck. */
  readonly before: Run | undefined;
}

/** A further part starts when the CPUs have had idle time over this many ms, which is longer than a test's usual wait. */
const IDLE_MS = 15_000;
/** Without root there are no sandboxes, and a cluster that the caller has chosen takes one part at a time. */
const MAY_SHARE =
  process.getuid?.() === 0 &&
  ['HOLDFAST_CONTEXT', 'HOLDFAST_CLUSTER_NAME'].every((name) => process.env[name] === undefined);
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
  .option('--jobs <count>', 'the most parts that run at once, if the CPUs have idle time', jobCount, 1)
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
const runs = latestRuns(records, source);
const stop = new AbortController();

if (options.list) console.log(JSON.stringify(parts));
else {
  if (!options.status) await runDueParts();
  console.log(['', ...parts.map((part) => lineOf(part, runs.get(part)))].join('\n'));
  process.exitCode = parts.every((part) => runs.get(part)?.hasPassed) ? 0 : 1;
  if (stop.signal.aborted) process.exitCode = 130;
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

async function runDueParts(): Promise<void> {
  const isForced = options.again ?? (options.seed !== undefined || Object.keys(ownCounts).length > 0);
  const due = [...new Set(parts)].flatMap((part): PartRun[] => {
    const before = isForced ? undefined : runs.get(part);
    if (before?.hasPassed === true) return [];
    return [
      { part, before, files: dueFiles(files.get(part) ?? [], before), isSerial: PARTS[part]?.isSerial },
    ];
  });
  if (due.length === 0) return;
  console.log('Preparing the programs that the tests need. The first time, that takes several minutes.');
  const all = due.flatMap((one) => one.files);
  process.env[PREPARED_VARIABLE] = JSON.stringify(await prepare(all, stop.signal));
  // Ctrl-C reaches the runners too. This process outlives them, to record the files that have ended.
  process.on('SIGINT', () => stop.abort());
  const untilRoom = (signal: AbortSignal): Promise<void> => untilIdle(signal, IDLE_MS);
  await sideBySide(due, { jobs: MAY_SHARE ? options.jobs : 1, untilRoom, signal: stop.signal }, runPart);
}

async function runPart({ part, before, files: due }: PartRun, slot: number): Promise<void> {
  const seed = before?.seed ?? options.seed ?? Math.floor(Math.random() * 2 ** 31);
  console.log(`\n${part}: ${due.length} files, --seed ${seed}`);
  const [began, commit] = [performance.now(), git(root, ['rev-parse', '--short', 'HEAD'])];
  const { end, results } = await runFiles(due, {
    ...variablesOf(part),
    ...ownCounts,
    SEED: seed,
    CLUSTER_SLOT: slot,
  });
  const seconds = Math.round((performance.now() - began) / 1000);
  const progress = withAttempt(before, { end, results, seconds });
  const run = { part, source, commit, seed, ...progress, at: new Date().toISOString() };
  // A repeat that is interrupted before it has shown anything leaves the earlier result as it is.
  if (end !== 'interrupted' || results.length > 0) keep(run);
  if (end === 'interrupted') stop.abort();
  runs.set(part, run);
  console.log(lineOf(part, run));
}

async function runFiles(
  due: readonly string[],
  variables: Readonly<Record<string, number>>,
): Promise<Omit<Attempt, 'seconds'>> {
  const env = Object.entries(variables).map(([name, value]) => [`HOLDFAST_${name}`, String(value)] as const);
  const folder = mkdtempSync(join(tmpdir(), 'gate-'));
  const file = join(folder, 'results.jsonl');
  const runner = spawn(node, [join(root, 'test', 'runner', 'main.ts'), ...due], {
    cwd: root,
    env: { ...environment(), ...Object.fromEntries(env), [RESULTS_VARIABLE]: file },
    stdio: 'inherit',
  });
  const [status] = (await once(runner, 'exit')) as [number | null];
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

function jobCount(text: string): number {
  const count = wholeNumber(text);
  if (count >= 1 && count <= SLOTS) return count;
  throw new InvalidArgumentError(`It must be between 1 and ${SLOTS}.`);
}

function wholeNumber(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be a whole number.');
}
