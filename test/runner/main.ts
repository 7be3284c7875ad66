/**
 * Runs test files: `node test/runner/main.ts [PACKAGE-OR-PART-OF-A-PATH...]`, once the npm packages are installed. It installs
 * Debian's programs before any test runs. The linter and the unit tests run first, and a failure there stops the run.
 * Then every other file runs in its own sandbox, with the cluster tests in parallel. With HOLDFAST_NO_SKIPS, a skipped
 * test is a failure.
 */
import { updateBundle } from '../../scripts/update-bundle.ts';
import { lint, together } from './jobs.ts';
import { summary, withoutSkips, type Outcome } from './outcome.ts';
import { installFor, prepare } from './prepare.ts';
import { record, recordsFile } from './records.ts';
import { runFiles, runJobs, untilInterrupted } from './run-files.ts';
import { matching, needOf, testFiles } from './test-files.ts';

/** Processes for the tests that only compute. */
const COMPUTING = 2;

const started = performance.now();
const mode = 'test';
const parts = process.argv.slice(2);
const files = matching(testFiles(false), parts);
const outcomes: Outcome[] = [];

if (files.length > 0) await untilInterrupted(runAll);
else {
  process.stderr.write(
    `${parts.join(' or ')} is no package, and no part of a test file's path. Long tests run with: npm run soak\n`,
  );
  process.exitCode = 2;
}

async function runAll(signal: AbortSignal): Promise<void> {
  installFor(files);
  updateBundle();
  const computing = files.filter((file) => needOf(file) === 'packages');
  const checks = [...(parts.length === 0 ? [lint] : []), ...together(computing, COMPUTING)];
  await runJobs(checks, { least: checks.length }, { mode, envOf: () => ({}), signal, report });
  if (outcomes.every(({ isGreen }) => isGreen)) {
    const env = await prepare(files, false, signal);
    const others = files.filter((file) => needOf(file) !== 'packages');
    await runFiles(others, { mode, envOf: () => env, signal, report });
  }
  process.stdout.write(summary(outcomes, (performance.now() - started) / 1000));
  if (!outcomes.every(({ isGreen }) => isGreen)) process.exitCode = 1;
}

/** Named files print every test, and a whole run prints one line for each file. */
function report(reported: Outcome): void {
  const outcome = process.env['HOLDFAST_NO_SKIPS'] === undefined ? reported : withoutSkips(reported);
  outcomes.push(outcome);
  const { name, isGreen, text, seconds } = outcome;
  if (files.includes(name)) record(recordsFile(), { file: name, mode, isGreen, seconds });
  const line = `${isGreen ? '✔' : '✖'} ${name} (${seconds.toFixed(1)} s)\n`;
  process.stdout.write(isGreen && parts.length === 0 ? line : `${text}\n${line}`);
}
