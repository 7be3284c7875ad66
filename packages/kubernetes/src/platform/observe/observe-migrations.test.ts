import assert from 'node:assert/strict';
import { test } from 'node:test';
import { failureReportText } from '@holdfast/migrator/files';
import type { Job, Pod } from './kinds.ts';
import { isFinished } from './kinds.ts';
import { isCommandRunning, observeMigrations, startProblem } from './observe-migrations.ts';

const SET = 'set1';

function job(set: string, type?: 'Complete' | 'Failed', message?: string): Job {
  const condition =
    type === undefined
      ? []
      : [{ type, status: 'True' as const, ...(message === undefined ? {} : { message }) }];
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name: `shop-migrate-${set}`, annotations: { 'holdfast.dev/template': set } },
    status: { conditions: condition },
  };
}

function pod(message: string | undefined, creationTimestamp: string): Pod {
  const terminated = { exitCode: 2, ...(message === undefined ? {} : { message }) };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: `pod-${creationTimestamp}`,
      creationTimestamp,
      labels: { 'batch.kubernetes.io/job-name': `shop-migrate-${SET}` },
    },
    spec: {},
    status: {
      containerStatuses: [{ name: 'migrate', ready: false, restartCount: 0, state: { terminated } }],
    },
  };
}

function seen(jobs: readonly Job[], pods: readonly Pod[] = []): ReturnType<typeof observeMigrations> {
  return observeMigrations({ set: SET, active: undefined, files: 3, jobs, pods, now: 0 });
}

test('a set is unknown without its Job, runs with it, and is applied when that is complete', () => {
  assert.deepEqual(
    observeMigrations({ set: undefined, active: undefined, files: 0, jobs: [], pods: [], now: 0 }),
    {
      state: 'none',
      applied: 0,
      pending: 0,
    },
  );
  assert.deepEqual(seen([]), { state: 'unknown', applied: 0, pending: 3 });
  assert.equal(seen([job(SET)]).state, 'running');
  assert.deepEqual(seen([job(SET, 'Complete')]), { state: 'applied', set: SET, applied: 3, pending: 0 });
});

test('a failed set is held, with the message of the newest pod that has one', () => {
  const pods = [
    pod('an older reason', '2026-01-01T00:00:00Z'),
    pod(failureReportText('V2__x.sql: statement 1 failed'), '2026-01-01T00:00:02Z'),
    pod(undefined, '2026-01-01T00:00:01Z'),
  ];
  const held = seen([job(SET, 'Failed', 'Job has reached the limit')], pods);
  assert.deepEqual([held.state, held.problem], ['held', 'V2__x.sql: statement 1 failed']);
  assert.equal(seen([job(SET, 'Failed', 'Job has reached the limit')]).problem, 'Job has reached the limit');
  const log = pod('waiting for another migrator\nholdfast: V2 is held.\nResume it.', '2026-01-01T00:00:00Z');
  assert.equal(seen([job(SET, 'Failed')], [log]).problem, '⟦holdfast: V2 is held.⟧\n⟦Resume it.⟧');
});

test('while another set is being applied, that set is reported as running', () => {
  assert.deepEqual(seen([job('other'), job(SET, 'Complete')]), {
    state: 'running',
    set: 'other',
    applied: 0,
    pending: 3,
  });
  assert.equal(seen([job('other', 'Failed'), job(SET, 'Complete')]).state, 'applied');
});

test('a Job is finished when it has completed or failed', () => {
  assert.deepEqual([job(SET), job(SET, 'Complete'), job(SET, 'Failed')].map(isFinished), [false, true, true]);
});

const CONTRACT = 'shop-contract-set1';

function contractJob(type?: 'Complete' | 'Failed', files?: readonly string[]): Job {
  const { metadata, ...rest } = job(SET, type, 'limit');
  const annotations = {
    ...metadata.annotations,
    'holdfast.dev/phase': 'contract',
    ...(files === undefined ? {} : { 'holdfast.dev/contracts': JSON.stringify(files) }),
  };
  return { ...rest, metadata: { ...metadata, name: CONTRACT, annotations } };
}

function podOf(report: object, of = `shop-migrate-${SET}`): Pod {
  const { metadata, ...rest } = pod(JSON.stringify(report), '2026-01-01T00:00:03Z');
  return { ...rest, metadata: { ...metadata, labels: { 'batch.kubernetes.io/job-name': of } } };
}

function contractOf(jobs: readonly Job[], pods: readonly Pod[] = []): unknown {
  return observeMigrations({ set: 'set2', active: SET, files: 3, jobs, pods, now: 0 }).contract;
}

test('the set’s Job reports the pending contract, which is unknown if its pod is gone', () => {
  const done = job(SET, 'Complete');
  const files = ['V3__less.sql'];
  const left = podOf({ later: files });
  assert.deepEqual(contractOf([done], [left]), { set: SET, state: 'pending', files });
  assert.deepEqual(contractOf([done], [podOf({ later: [] })]), { set: SET, state: 'none', files: [] });
  assert.deepEqual(contractOf([done]), { set: SET, state: 'unknown', files: [] });
  assert.deepEqual(contractOf([done], [podOf({ later: 7 })]), { set: SET, state: 'unknown', files: [] });
});

test('a contract Job reports the contract’s state, not the set’s', () => {
  const done = job(SET, 'Complete');
  const left = podOf({ later: ['V3__less.sql'] });
  const files = ['V3__less.sql'];
  assert.deepEqual(contractOf([done, contractJob()], [left]), { set: SET, state: 'running', files });
  assert.deepEqual(contractOf([done, contractJob('Complete')], [left]), {
    set: SET,
    state: 'applied',
    files,
  });
  assert.deepEqual(contractOf([done, contractJob('Complete')]), { set: SET, state: 'none', files: [] });
  const named = contractJob('Complete', files);
  assert.deepEqual(
    contractOf([done, named]),
    { set: SET, state: 'applied', files },
    'the pod that told is gone',
  );
  const { metadata, ...words } = pod('V3__less.sql:2: no column', '2026-01-01T00:00:04Z');
  const failed = {
    ...words,
    metadata: { ...metadata, labels: { 'batch.kubernetes.io/job-name': CONTRACT } },
  };
  assert.deepEqual(contractOf([done, contractJob('Failed')], [left, failed]), {
    set: SET,
    files,
    state: 'held',
    problem: '⟦V3__less.sql:2: no column⟧',
  });
  assert.equal(seen([contractJob('Failed')]).state, 'unknown');
  assert.equal(seen([contractJob(), job(SET, 'Complete')]).state, 'applied');
});

test('a set from an image is counted by its Job, and contract files are pending until they are applied', () => {
  const count = (report: object, jobs: readonly Job[] = []): unknown => {
    const set = [job(SET, 'Complete'), ...jobs];
    const { applied, pending } = observeMigrations({
      now: 0,
      set: SET,
      active: SET,
      files: 0,
      jobs: set,
      pods: [podOf(report)],
    });
    return [applied, pending];
  };
  const later = ['V6__less.sql'];
  assert.deepEqual(count({ later: [], applied: 6, pending: 0 }), [6, 0]);
  assert.deepEqual(count({ later, applied: 5, pending: 1 }), [5, 1]);
  assert.deepEqual(count({ later, applied: 5, pending: 1 }, [contractJob()]), [5, 1]);
  assert.deepEqual(count({ later, applied: 5, pending: 1 }, [contractJob('Complete')]), [6, 0]);
  assert.deepEqual(count({ later: [] }), [0, 0], 'an older version does not tell');
});

test('a Job’s report to the controller is not shown as its message', () => {
  const { progress } = seen([job(SET)], [podOf({ later: ['V3__less.sql'] })]);
  assert.equal(progress, undefined);
});

test('a Job counts as unable to start when its youngest pod says why, or after five minutes without a start', () => {
  const made = '2026-01-01T00:00:00Z';
  const own = { ...job(SET), metadata: { ...job(SET).metadata, creationTimestamp: made } };
  const podWith = (status: NonNullable<Pod['status']>): Pod => ({ ...pod(undefined, made), status });
  const after = (minutes: number, ...pods: Pod[]): string | undefined =>
    startProblem(own, { pods, now: Date.parse(made) + minutes * 60_000 })?.match(/\((.*)\)/)?.[1];
  const noNode = podWith({ conditions: [{ type: 'PodScheduled', status: 'False', message: '0/2 nodes' }] });
  assert.equal(after(0, noNode), 'it cannot be scheduled: 0/2 nodes');
  assert.deepEqual([after(4), after(6)], [undefined, 'see: kubectl describe job shop-migrate-set1']);
  const creating = podWith({ phase: 'Pending' });
  assert.deepEqual(
    [after(4, creating), after(6, creating)],
    [undefined, `see: kubectl describe pod pod-${made}`],
  );
  const works = podWith({
    containerStatuses: [{ name: 'migrate', ready: true, restartCount: 0, state: { running: {} } }],
  });
  assert.equal(after(600, works), undefined);
  assert.equal(
    after(600, noNode, pod('no database', '2026-01-01T00:00:01Z')),
    undefined,
    'it is tried again',
  );
  assert.equal(startProblem(job(SET, 'Complete'), { pods: [noNode], now: 0 }), undefined);
});

test('a running command is reported with the way to stop it once it is late, or a corrected one waits for it', () => {
  const base = pod(undefined, '2026-01-01T00:00:00Z');
  const state = { running: { startedAt: '2026-01-01T00:00:05Z' } };
  const running = {
    ...base,
    spec: { containers: [{ name: 'migrate', command: ['/bin/sh', '-c', 'knex migrate:latest'] }] },
    status: { containerStatuses: [{ name: 'migrate', ready: true, restartCount: 0, state }] },
  } as unknown as Pod;
  assert.doesNotMatch(seen([job(SET)], [running]).progress ?? 'hangs', /hangs/);
  for (const set of [SET, 'corrected']) {
    const found = observeMigrations({
      set,
      active: undefined,
      files: 0,
      jobs: [job(SET)],
      pods: [running],
      now: set === SET ? Date.parse('2026-01-01T00:06:00Z') : 0,
    });
    assert.match(found.progress ?? '', /since 2026-01-01T00:00:05Z.*kubectl delete job shop-migrate-set1/);
  }
  assert.equal(
    seen([job(SET)], [{ ...running, spec: {} }]).progress,
    undefined,
    'SQL files have no such advice',
  );
});

test('a Job that has reached its deadline names the key', () => {
  const conditions = [{ type: 'Failed', status: 'True' as const, reason: 'DeadlineExceeded' }];
  const { state, problem } = seen([{ ...job(SET), status: { conditions } }]);
  assert.equal(state, 'held');
  assert.match(problem ?? '', /migrations\.timeout/);
});

test('the command that a rollback skips needs no Job, and any other does', () => {
  const input = { active: 'new', skipped: 'old', files: 0, jobs: [], pods: [], now: 0 };
  assert.equal(observeMigrations({ ...input, set: 'old' }).state, 'applied');
  assert.equal(observeMigrations({ ...input, set: 'newer' }).state, 'unknown');
});

test('only a running pod of `migrations.run` holds up the database', () => {
  const runs = (name: string, command: string, phase: string, more = {}): boolean =>
    isCommandRunning([
      {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: 'one', labels: { 'app.kubernetes.io/name': name }, ...more },
        spec: { containers: [{ name: 'migrate', command: [command] }] },
        status: { phase },
      } as unknown as Pod,
    ]);
  assert.equal(runs('migrations', '/bin/sh', 'Running'), true);
  for (const phase of ['Pending', 'Succeeded', 'Failed'])
    assert.equal(runs('migrations', '/bin/sh', phase), false);
  assert.equal(
    runs('migrations', '/bin/sh', 'Running', { deletionTimestamp: '2026-01-01T00:00:00Z' }),
    false,
  );
  assert.equal(runs('migrations', 'holdfast', 'Running'), false);
  assert.equal(runs('web', '/bin/sh', 'Running'), false);
});
