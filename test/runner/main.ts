/**
 * Runs test files: `node test/runner/main.ts [PART-OF-A-PATH...]`, once the packages are installed. The linter and the
 * pure tests run first, and a failure there stops the run. Then every other file runs in its own sandbox, with the
 * cluster tests in parallel. With HOLDFAST_NO_SKIPS, a skipped test is a failure.
 */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { environment, root } from '../../scripts/set-up.js';
import { record, RESULTS_VARIABLE } from './gate/records.ts';
import { holdClusters } from './held-clusters.ts';
import { untilIdle } from './idle-cpus.ts';
import { alone, here, lint, together } from './jobs.ts';
import { inLanes, type Lanes } from './lanes.ts';
import { summary, withoutSkips, type Outcome } from './outcome.ts';
import { prepare } from './prepare.ts';
import { runJob, type Job } from './process-run.ts';
import { EXCLUSIVE, inStartOrder, matching, needOf, testFiles } from './test-files.ts';

const IS_SOAK = process.env['HOLDFAST_SOAK'] !== undefined;
/** Only root can create network and process namespaces. Without them, a file needs the machine to itself. */
const IS_ROOT = process.getuid?.() === 0;
/** Some tests compute while others wait for servers, so more files than CPUs keep the CPUs busy. */
const CPUS = availableParallelism();
const LANES: Lanes = !IS_ROOT
  ? { least: 1 }
  : { least: IS_SOAK ? CPUS : CPUS + 1, most: (IS_SOAK ? 2 : 4) * CPUS, untilRoom: untilIdle };
/** Processes for the tests that only compute. */
const COMPUTING = 2;
const CLUSTERS = Number(process.env['HOLDFAST_CLUSTERS'] ?? (IS_SOAK ? 2 : 1));

/** A shared compile cache halves the start time of every process. */
const NODE_COMPILE_CACHE = join(root, 'node_modules', '.cache', 'compiled-tests');

const started = performance.now();
const parts = process.argv.slice(2);
const files = matching(testFiles(root, IS_SOAK), parts);
const outcomes: Outcome[] = [];
const stop = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.once(signal, () => stop.abort(new Error(`ended by ${signal}`)));

if (files.length === 0) {
  process.stderr.write(`no test file has ${parts.join(' or ')} in its path\n`);
  process.exitCode = 2;
} else
  try {
    await runAll();
  } catch (error) {
    if (!stop.signal.aborted) throw error;
    process.stderr.write(`${String(stop.signal.reason)}\n`);
    process.exitCode = 130;
  }

async function runAll(): Promise<void> {
  const computing = files.filter((file) => needOf(file) === 'packages');
  const checks = [...(parts.length === 0 ? [lint] : []), ...together(computing, COMPUTING)];
  await inLanes(checks, { least: checks.length }, (job) => runHere(job), tell);
  if (outcomes.every(({ isGreen }) => isGreen)) await runTheOthers();
  process.stdout.write(summary(outcomes, (performance.now() - started) / 1000));
  if (!outcomes.every(({ isGreen }) => isGreen)) process.exitCode = 1;
}

async function runTheOthers(): Promise<void> {
  const env = await prepare(files, stop.signal);
  const onMachine = files.filter((file) => ['programs', 'helm'].includes(needOf(file)));
  const jobOf = IS_ROOT ? alone : here;
  const exclusive = onMachine.filter((file) => EXCLUSIVE.includes(file));
  await inLanes(exclusive.map(jobOf), { least: 1 }, (job) => runHere(job, env), tell);
  const shared = onMachine.filter((file) => !exclusive.includes(file));
  const jobs = (IS_SOAK ? shared : inStartOrder(shared)).map(jobOf);
  // Servers and pods poll, so the longer they wait for a CPU, the more of it they use. Beside the cluster, further
  // files therefore start only when a CPU is idle.
  const lanes = { ...LANES, least: 1 };
  const onClusters = runOnClusters(env).finally(() => (lanes.least = LANES.least));
  await Promise.all([inLanes(jobs, lanes, (job) => runHere(job, env), tell), onClusters]);
}

async function runOnClusters(env: Readonly<Record<string, string>>): Promise<void> {
  const onCluster = files.filter((file) => needOf(file) === 'cluster');
  if (onCluster.length === 0) return;
  await using clusters = await holdClusters(process.env, CLUSTERS);
  const all = { ...env, ...clusters.env };
  await inLanes(onCluster.map(here), { least: clusters.count }, (job) => runHere(job, all), tell);
}

function runHere(job: Job, env: Readonly<Record<string, string>> = {}): Promise<Outcome> {
  return runJob(job, { ...environment(), NODE_COMPILE_CACHE, ...env }, stop.signal);
}

/** Named files print every test, and a whole run prints one line for each file. */
function tell(reported: Outcome): void {
  const outcome = process.env['HOLDFAST_NO_SKIPS'] === undefined ? reported : withoutSkips(reported);
  outcomes.push(outcome);
  const { name, isGreen, text, seconds } = outcome;
  const results = process.env[RESULTS_VARIABLE];
  if (results !== undefined && !stop.signal.aborted) record(results, { name, isGreen });
  const line = `${isGreen ? '✔' : '✖'} ${name} (${seconds.toFixed(1)} s)\n`;
  process.stdout.write(isGreen && parts.length === 0 ? line : `${text}\n${line}`);
}
