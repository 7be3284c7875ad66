/** Runs the test files that need servers or a cluster, from one queue for each of the two, longest first. */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '../../scripts/packages.ts';
import { environment } from '../../scripts/set-up.ts';
import { holdClusters } from './held-clusters.ts';
import { untilIdle } from './idle-cpus.ts';
import { alone, here } from './jobs.ts';
import { inLanes, type Lanes } from './lanes.ts';
import type { Outcome } from './outcome.ts';
import { runJob, type Job } from './process-run.ts';
import { estimator, recordsFile, resultsIn, type Mode } from './records.ts';
import { EXCLUSIVE, inStartOrder, needOf } from './test-files.ts';

type Variables = Readonly<Record<string, string>>;

export interface Run {
  readonly mode: Mode;
  readonly envOf: (file: string) => Variables;
  readonly signal: AbortSignal;
  readonly report: (outcome: Outcome) => void;
}

/** Only root can create network and process namespaces. Without them, a file needs the machine to itself. */
const IS_ROOT = process.getuid?.() === 0;
const CPUS = availableParallelism();
/** Some tests compute while others wait for servers, so more files than CPUs keep the CPUs busy. */
const LANES: Readonly<Record<Mode, Lanes>> = {
  test: { least: CPUS + 1, most: 4 * CPUS, untilRoom: untilIdle },
  soak: { least: CPUS, most: 2 * CPUS, untilRoom: untilIdle },
};
/** A shared compile cache halves the start time of every process. */
const NODE_COMPILE_CACHE = join(ROOT, 'node_modules', '.cache', 'compiled-tests');

export async function runFiles(files: readonly string[], run: Run): Promise<void> {
  const ordered = inStartOrder(files, estimator(resultsIn(recordsFile()), run.mode));
  const lanes = IS_ROOT ? LANES[run.mode] : { least: 1 };
  if (run.mode === 'soak') {
    const [exclusive, shared] = [true, false].map((is) =>
      ordered.filter((file) => EXCLUSIVE.includes(file) === is),
    );
    await runOneByOne(exclusive ?? [], run);
    // Two clusters saturate two cores, so nothing runs beside them.
    await onClusters(shared ?? [], Number(process.env['HOLDFAST_CLUSTERS'] ?? 2), run);
    return onMachine(shared ?? [], lanes, run);
  }
  // Servers and pods poll, so the longer they wait for a CPU, the more of it they use. Beside the cluster, further
  // files therefore start only when a CPU is idle.
  const beside = { ...lanes, least: 1 };
  const cluster = onClusters(ordered, 1, run).finally(() => (beside.least = lanes.least));
  await Promise.all([onMachine(ordered, beside, run), cluster]);
}

async function runOneByOne(files: readonly string[], run: Run): Promise<void> {
  await onMachine(files, { least: 1 }, run);
  await onClusters(files, 1, run);
}

function onMachine(files: readonly string[], lanes: Lanes, run: Run): Promise<void> {
  const jobs = files.filter((file) => needOf(file) !== 'cluster').map(IS_ROOT ? alone : here);
  return runJobs(jobs, lanes, run);
}

async function onClusters(files: readonly string[], most: number, run: Run): Promise<void> {
  const jobs = files
    .filter((file) => needOf(file) === 'cluster')
    .map((file) => ({ ...here(file), isLong: true }));
  if (jobs.length === 0) return;
  await using clusters = await holdClusters(process.env, most);
  await runJobs(
    jobs,
    { least: clusters.count },
    { ...run, envOf: (file) => ({ ...run.envOf(file), ...clusters.env }) },
  );
}

export function runJobs(jobs: readonly Job[], lanes: Lanes, { envOf, signal, report }: Run): Promise<void> {
  const start = (job: Job): Promise<Outcome> =>
    runJob(job, { ...environment(), NODE_COMPILE_CACHE, ...envOf(job.name) }, signal);
  return inLanes(jobs, lanes, start, report);
}

/** Ends the work at SIGINT, SIGTERM or SIGHUP, and then sets the exit code 130. */
export async function untilInterrupted(work: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.once(signal, () => stop.abort(new Error(`ended by ${signal}`)));
  try {
    await work(stop.signal);
  } catch (error) {
    if (!stop.signal.aborted) throw error;
    process.stderr.write(`${String(stop.signal.reason)}\n`);
    process.exitCode = 130;
  }
}
