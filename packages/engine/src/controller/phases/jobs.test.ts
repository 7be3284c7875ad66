import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { parseApp } from '@holdfast/spec/parse';
import type { JobObservation, JobRun } from '../../platform/job-status.ts';
import type { ObjectObservation, Observation } from '../../platform/observation.ts';
import type { ResolvedApp } from '../../platform/platform.ts';
import { contractBlocker } from '../contract.ts';
import type { Desired } from '../desired.ts';
import type { PhaseInput } from '../phase.ts';
import { isSettled } from '../plan.ts';
import { planClusterJobs } from './cluster-jobs.ts';
import { planJobs } from './jobs.ts';

const MINUTE = 60_000;
const NOW = Date.UTC(2027, 0, 1, 12);
const app = parseApp(
  `name: a
services: { web: { run: x } }
jobs: { report: { service: web, command: x, schedule: '*/5 * * * *', timeout: 1h } }`,
  'holdfast.yaml',
);
const active: ResolvedApp = { app, templates: { web: 'w1' }, migrationSet: 'one', structure: '' };
const RUN: JobRun = { id: 'r', manual: false, startedAt: NOW, template: 'w1' };
const HELD = { migrations: { state: 'held', set: 'one', applied: 0, pending: 1 } } as const;

function input(
  job: Partial<JobObservation>,
  over: Partial<Observation> = {},
  desired: Partial<Desired> = {},
): PhaseInput {
  const observed: Observation = {
    now: NOW,
    database: { state: 'ready' },
    migrations: { state: 'applied', set: 'one', applied: 1, pending: 0 },
    instances: [],
    router: { state: 'ready', since: 0, backends: {} },
    jobs: [{ name: 'report', ...job }],
    ...over,
  };
  return { desired: { latest: active, active, scale: {}, ...desired }, observed, tables: {} };
}

function onMachine(...facts: Parameters<typeof input>): string {
  return String(planJobs(input(...facts)).steps.map(({ kind }) => kind));
}

test('whatever the clock does, no tick runs twice and none that has passed stays without a run', async () => {
  const jumps = fc.array(fc.integer({ min: -15 * MINUTE, max: 20 * MINUTE }), { maxLength: 60 });
  await fc.assert(
    fc.property(jumps, (all) => {
      const tickOf = (time: number): number => Math.floor(time / (5 * MINUTE));
      let now = NOW;
      let handledUntil = NOW;
      let newest = tickOf(NOW);
      for (const jump of all) {
        now += jump;
        const [step] = planJobs(input({ handledUntil }, { now })).steps;
        assert.equal(step?.kind, tickOf(now) > newest ? 'start-job' : undefined);
        if (step?.kind === 'start-job') {
          handledUntil = step.until;
          newest = tickOf(now);
        }
      }
    }),
  );
});

test('a new job, and one whose clock was far ahead, start their schedule from now', () => {
  assert.equal(onMachine({}), 'schedule-job');
  assert.equal(onMachine({ handledUntil: NOW + 48 * 60 * MINUTE }), 'schedule-job');
});

test('a due run waits for the previous one, the database, the migrations and their version', () => {
  const due = { handledUntil: NOW - MINUTE };
  const next = { ...active, migrationSet: 'two' };
  const applied = { migrations: { state: 'applied', set: 'two', applied: 2, pending: 0 } } as const;
  assert.equal(onMachine({ ...due, running: { ...RUN, manual: true } }), '');
  assert.equal(onMachine(due, { database: { state: 'unready' } }), '');
  assert.equal(onMachine(due, HELD), '');
  assert.equal(onMachine(due, {}, { latest: next }), '');
  assert.equal(onMachine(due, applied, { latest: next }), '');
  assert.equal(onMachine(due, applied, { latest: next, refused: 'it did not become ready' }), 'start-job');
  assert.ok(isSettled([planJobs(input(due))]), 'an application stays ready while it starts a run');
});

test('a run is stopped after its timeout, even while the job is held', () => {
  assert.equal(onMachine({ running: RUN }, { now: NOW + 60 * MINUTE }), '');
  assert.equal(onMachine({ running: RUN }, { now: NOW + 61 * MINUTE, ...HELD }), 'stop-job');
});

test('a contract waits for a run of an older version', () => {
  assert.match(
    contractBlocker(input({ running: { ...RUN, template: 'w0' } })) ?? '',
    /older version.*job\.report/,
  );
  assert.doesNotMatch(contractBlocker(input({ running: RUN })) ?? '', /older version/);
});

function onCluster(
  job: Partial<JobObservation>,
  state: ObjectObservation['state'],
  over: Partial<Observation> = {},
): string {
  const objects = [{ kind: 'CronJob', name: 'a-report', phase: 'jobs', part: 'job.report', state } as const];
  return String(planClusterJobs(input(job, { objects, ...over })).steps.map(({ kind }) => kind));
}

test('a held CronJob is not created, or is suspended, and resumes only with the active version', () => {
  assert.equal(onCluster({}, 'missing', HELD), '');
  assert.equal(onCluster({}, 'missing'), 'apply-object');
  assert.equal(onCluster({ isSuspended: false }, 'different', HELD), 'suspend-job');
  assert.equal(onCluster({ isSuspended: true }, 'as-wanted', HELD), '');
  assert.equal(onCluster({ isSuspended: true }, 'different'), 'apply-object');
  assert.equal(onCluster({ isSuspended: true }, 'as-wanted'), 'resume-job');
});

test('a manual run starts only while its CronJob is suspended and idle', () => {
  const requested = { id: 'm', at: NOW - MINUTE };
  const waiting = { isSuspended: true, requested };
  assert.equal(onCluster({ isSuspended: false, requested }, 'as-wanted'), 'suspend-job');
  assert.equal(onCluster({ ...waiting, requested: { id: 'm', at: NOW } }, 'as-wanted'), '');
  assert.equal(onCluster({ ...waiting, running: RUN }, 'as-wanted'), '');
  assert.equal(onCluster(waiting, 'as-wanted'), 'start-requested-job');
  assert.equal(onCluster(waiting, 'as-wanted', HELD), 'delete-object');
  assert.equal(onCluster({ isSuspended: true, running: { ...RUN, manual: true } }, 'as-wanted'), '');
});

test('a run that cannot start gives way to a new version', () => {
  const stuck = { ...RUN, isPending: true, problem: 'no image' };
  assert.equal(onCluster({ isSuspended: false, running: stuck }, 'as-wanted'), '');
  assert.equal(
    onCluster({ isSuspended: false, running: { ...stuck, template: 'w0' } }, 'as-wanted'),
    'delete-object',
  );
});
