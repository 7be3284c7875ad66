/** Scheduled jobs on a machine. Their decisions are tested with a simulated clock in packages/engine/src/controller/phases/jobs.test.ts. */
import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { sleep } from '@holdfast/base';
import { readIfThere } from '@holdfast/base/files';
import type { JobResult, JobStatus } from '@holdfast/engine/status';
import { JobFiles } from '../src/platform/jobs/job-files.ts';
import { AppFolder } from './app-folder.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { soak } from '@holdfast/testing/soak';
import { statusWhen } from './running-services.ts';

/** It notes each start, waits for the file `verdict`, and exits with its content. */
const GATED =
  'echo "$INSTANCE $GREETING" | tee -a runs; until [ -s verdict ]; do sleep 0.05; done; printf bye; exit $(cat verdict)';

function file(job: object, rest = ''): string {
  const report = { service: 'web', command: GATED, schedule: '@yearly', ...job };
  return `name: app
services:
  web: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 }, stop: 1s, env: { GREETING: { value: hello } } }
jobs: { report: ${JSON.stringify(report)} }
${rest}`;
}

async function jobWhen(app: AppFolder, what: string, isSo: (job: JobStatus) => boolean): Promise<JobStatus> {
  const { jobs = [] } = await statusWhen(app, what, (status) => status.jobs?.some(isSo) === true);
  return jobs[0] ?? assert.fail();
}

async function runs(app: AppFolder): Promise<string[]> {
  return ((await readIfThere(join(app.path, 'runs'))) ?? '').split('\n').slice(0, -1);
}

/** Makes it look as if the application had been down for three years. No controller may be running. */
async function missTicks(app: AppFolder): Promise<void> {
  await new JobFiles(app.state).write('report', {
    handledUntil: Date.now() - 3 * 366 * 86_400_000,
    results: [],
  });
}

test('missed ticks get one run, which outlives the controller and is never overlapped', async () => {
  await using app = await AppFolder.create(file({}));
  await missTicks(app);
  await app.must('up', '--detach');
  await eventually('the run has started', async () => (await runs(app)).length === 1);
  const refused = await app.run(['job', 'run', 'report']);
  assert.deepEqual(
    [refused.code, /report is already running/.test(refused.stderr)],
    [1, true],
    refused.stderr,
  );

  await app.killController();
  await app.write('verdict', '3');
  await eventually('the run has ended', () => !('job.report' in app.pids()));
  await app.must('up', '--detach');
  const { last, state, next = 0 } = await jobWhen(app, 'it has a result', (job) => job.last !== undefined);
  assert.deepEqual(
    [state, last?.outcome, last?.manual, next > Date.now()],
    ['scheduled', 'exit code 3', false, true],
  );
  assert.deepEqual(await runs(app), ['job.report hello']);

  await app.write('verdict', '0');
  const manual = await app.must('job', 'run', 'report');
  assert.equal(manual.stdout, 'job.report hello\nbye\n');
});

soak("a job has its service's files and shared volumes, but no instance's own", async () => {
  const command =
    'cat "$HOLDFAST_FILES/etc/note"; ls -d "$HOLDFAST_VOLUME_SHARED"; echo "[$HOLDFAST_VOLUME_OWN]"';
  await using app = await AppFolder.create(file({ command }));
  const volumes = 'volumes: { shared: { path: /a }, own: { path: /b, perInstance: true } }';
  await app.edit('stop: 1s', `files: { /etc/note: { value: hi } }, ${volumes}`);
  await app.must('up', '--detach');
  assert.equal(
    (await app.must('job', 'run', 'report')).stdout,
    `hi${join(app.state.volumes, 'shared')}\n[]\n`,
  );
});

soak('a job runs at its tick, and status and logs show its failure', async () => {
  await using app = await AppFolder.create(file({ schedule: '* * * * *', timeZone: 'Asia/Kolkata' }));
  await app.write('verdict', '4');
  await app.must('up', '--detach');
  const { next = 0 } = await jobWhen(app, 'it is scheduled', (job) => job.next !== undefined);
  await sleep(Math.min(60_000, next - Date.now()));
  const { last } = await jobWhen(app, 'it has run', (job) => job.last !== undefined);
  assert.equal(last?.outcome, 'exit code 4');
  assert.match(
    (await app.must('status')).stdout,
    /report +scheduled .*\n +the last run failed \(exit code 4\)/,
  );
  assert.match((await app.must('logs', 'report')).stdout, /job\.report +\| job\.report hello/);
  assert.match(await readFile(app.state.controllerLog, 'utf8'), /job\.report.*failed \(exit code 4\)/);
  assert.equal((await app.run(['job', 'run', '../nope'])).code, 2);
});

soak('a run is stopped at its timeout, by down, and with its job', async () => {
  await using app = await AppFolder.create(file({ timeout: '1s', command: `trap '' TERM; ${GATED}` }));
  await app.must('up', '--detach');
  const late = await app.run(['job', 'run', 'report', '--json']);
  assert.deepEqual(
    [late.code, (JSON.parse(late.stdout) as JobResult).outcome],
    [1, 'stopped at its timeout'],
  );

  await app.edit('"1s"', '"1h"');
  await app.must('up', '--detach');
  const following = app.start(['job', 'run', 'report']);
  // The run starts before the controller has responded, so only its output shows that the command follows it.
  await eventually('the second run is followed', () => following.output().includes('hello'));
  await app.killController();
  await app.must('down');
  assert.match((await following.result).stderr, /report failed \(the application was stopped\)/);
  await app.requireEnded();

  await app.must('up', '--detach');
  const interrupted = app.start(['job', 'run', 'report']);
  await eventually('it shows output', () => interrupted.output().includes('hello'));
  interrupted.signal('SIGINT');
  assert.match((await interrupted.result).stderr, /report keeps running/);
  await app.edit('jobs:', '#');
  await app.must('up', '--detach');
  await eventually('the job is gone', async () => (await new JobFiles(app.state).names()).length === 0);
  assert.ok(!('job.report' in app.pids()));
});

soak('a job is held while migrations are pending, and then runs the new version', async () => {
  const rest = "database: { topology: single, memory: 16Mi }\nmigrations: { run: 'test ! -e broken' }";
  await using app = await AppFolder.create(file({}, rest), { files: { verdict: '0' } });
  await app.must('up', '--detach');
  await app.killController();
  await missTicks(app);
  await app.write('broken', '');
  await app.edit('hello', 'hi');
  assert.equal((await app.run(['up', '--detach'])).code, 1);
  assert.match(
    (await app.run(['job', 'run', 'report'])).stderr,
    /report is held, because migrations are pending/,
  );
  assert.deepEqual(await runs(app), []);

  await rm(join(app.path, 'broken'));
  await app.must('up', '--detach');
  await jobWhen(app, 'it has run', (job) => job.last?.succeeded === true);
  assert.deepEqual(await runs(app), ['job.report hi']);
});
