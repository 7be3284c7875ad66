/** Runs scheduled jobs on a cluster, with Kubernetes' own CronJob controller. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import type { JobStatus } from '@holdfast/engine/status';
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { CronJob } from '@holdfast/kubernetes/testing';
import { until } from '@holdfast/testing/until';
import { AppFolder, type Result } from '@holdfast/machine/testing/app-folder';
import { sharedHoldfast } from '../../support/journey.ts';
import { onCluster } from '../../support/shop-folder.ts';
import { NOTES } from '../../support/small-app.ts';
import { TestApp } from '../../support/test-app.ts';

/** A timeout for a busy machine, in ms. */
const WITHIN = 120_000;
const NAME = 'notes-with-a-name-of-some-length';
const LONG = 'a-job-whose-name-does-not-fit-beside-it';

/** Succeeds if a server greets it through the SQL proxy, which must be listening when the command starts. */
const GREETED = `bash -c 'head -c 40 < /dev/tcp/127.0.0.1/$DATABASE_PORT' | grep -a -o MariaDB`;

const JOBS = {
  tick: {
    service: 'web',
    command: 'echo "$GREETING $(echo there)"; exit 3',
    schedule: '* * * * *',
    timeZone: 'Asia/Kolkata',
  },
  [LONG]: { service: 'web', command: `${GREETED}; sleep 2; echo two`, schedule: '@yearly' },
  slow: { service: 'web', command: 'sleep 600', schedule: '0 6 1 JAN *', timeout: '10s' },
};

export function jobs(resources: AsyncDisposableStack): void {
  let app: TestApp;
  let folder: AppFolder;
  before(async () => {
    const holdfast = await sharedHoldfast.get();
    app = resources.use(new TestApp(holdfast, await holdfast.namespace('jobs'), NAME));
    const env = { KUBECONFIG: holdfast.cluster.kubeconfig };
    folder = resources.use(await AppFolder.create(`name: ${NAME}\nservices: { web: { image: a } }`, { env }));
    await apply(JOBS);
    await jobWhen('tick', ({ next, held }) => next !== undefined && held === undefined);
  });

  const apply = async (jobs: object, annotations: object = {}): Promise<void> => {
    const web = { ...NOTES, instances: { min: 1 }, env: { GREETING: { value: 'hello' } } };
    const withDatabase = { database: { topology: 'single', memory: '32Mi' }, migrations: { run: GREETED } };
    await app.applySpec(
      { services: { web }, router: { instances: 1 }, ...withDatabase, jobs },
      { annotations },
    );
  };
  const command = (...args: readonly string[]): Promise<Result> => onCluster(folder, app.namespace, args);
  const cronJobs = async (): Promise<readonly CronJob[]> =>
    (await app.client.list<CronJob>(RESOURCE_TYPES.CronJob, { namespace: app.namespace })).items;
  const jobWhen = (name: string, isSo: (job: JobStatus) => boolean): Promise<void> =>
    app.until(`${name}: ${String(isSo)}`, WITHIN, async () =>
      ((await app.state()).jobs ?? []).some((job) => job.name === name && isSo(job)),
    );

  it('runs a job by hand, with its output and its verdict', async () => {
    const { code, stdout, stderr } = await command('job', 'run', LONG);
    assert.deepEqual([code, stdout], [0, 'MariaDB\ntwo\n'], stderr);
    await jobWhen(LONG, ({ last }) => last?.manual === true && last.succeeded);
  });

  it('ends the pods of a migration command and of `run`, although they have a sidecar', async () => {
    assert.deepEqual(
      (await app.pods('migrations')).map(({ status }) => status?.phase),
      ['Succeeded'],
    );
    await app.ready();
    const where = ['--context', '.', '--namespace', app.namespace];
    const run = ['run', ...where, 'web', '--', 'sh', '-c', `${GREETED}; exit 4`];
    const { code, stdout, stderr } = await folder.run(run, WITHIN);
    assert.deepEqual([code, stdout], [4, 'MariaDB\n'], stderr);
    await app.until('its pod is gone', WITHIN, async () =>
      (await app.pods()).every(({ metadata }) => !metadata.name.startsWith(`${NAME}-run-`)),
    );
  });

  it('suspends the schedule during a manual run, refuses a second one, and stops it at its timeout', async () => {
    const first = command('job', 'run', 'slow');
    await jobWhen('slow', ({ running }) => running !== undefined);
    assert.equal(
      (await cronJobs()).find(({ metadata }) => metadata.name.endsWith('slow'))?.spec.suspend,
      true,
    );
    assert.match((await command('job', 'run', 'slow')).stderr, /slow is already running/);
    const { code, stderr } = await first;
    assert.deepEqual([code, stderr.includes('stopped at its timeout')], [1, true], stderr);
    await until('it is resumed', WITHIN, async () =>
      (await cronJobs()).every(({ spec }) => spec.suspend !== true),
    );
  });

  it('runs a job at its tick, and reports the failure in the status, the logs and an Event', async () => {
    await jobWhen('tick', ({ last }) => last?.outcome === 'exit code 3' && !last.manual);
    assert.match((await command('status')).stdout, /the last run failed \(exit code 3\)/);
    assert.match((await command('logs', 'tick')).stdout, /hello there/);
    assert.match(
      await app.kubectl('get', 'events', '--field-selector=reason=JobFailed'),
      /tick failed \(exit code 3\)/,
    );
  });

  it('holds the jobs during a restore, and deletes those that leave the file', async () => {
    await apply(JOBS, { 'holdfast.dev/hold': 'restored' });
    await until('all are suspended', WITHIN, async () =>
      (await cronJobs()).every(({ spec }) => spec.suspend === true),
    );
    await jobWhen('slow', ({ state }) => state === 'held');
    assert.match((await command('job', 'run', 'slow')).stderr, /slow is held/);
    await apply({ slow: JOBS.slow });
    await until(
      'one is left, and resumed',
      WITHIN,
      async () => String((await cronJobs()).map(({ spec }) => spec.suspend)) === 'false',
    );
  });
}
