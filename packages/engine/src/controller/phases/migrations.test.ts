import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import type { DatabaseObservation, Observation } from '../../platform/observation.ts';
import type { ResolvedApp } from '../../platform/platform.ts';
import { sampleObservation } from '../../../test/sample-observations.ts';
import { planMigrations } from './migrations.ts';

function prepared(topology: string): ResolvedApp {
  const app = appFromData({ name: 'shop', services: { web: { image: 'web:1' } }, database: { topology } });
  return { app, templates: { web: 'w1' }, structure: 's1' };
}

function stepsFor(topology: string, database: DatabaseObservation): string[] {
  const desired = { latest: prepared(topology), active: prepared('single'), scale: {} };
  const observed = sampleObservation({ database });
  return planMigrations({ desired, observed, tables: {} }).steps.map(({ kind }) => kind);
}

test('after migrations.run, a release waits until the running servers have the same values', () => {
  const app = { ...prepared('replication').app, migrations: { path: '.', run: 'migrate' } };
  const desired = { latest: { ...prepared('replication'), app }, active: prepared('replication'), scale: {} };
  const members = [
    { id: 'up', role: 'replica', state: 'ready' },
    { id: 'down', role: 'replica', state: 'unready' },
  ];
  const isAdmitted = (comparison: object): boolean => {
    const database = {
      state: 'ready',
      members,
      comparison: { state: 'comparing', differences: [], ...comparison },
    };
    const observed = { database, migrations: { state: 'none' }, instances: [] } as unknown as Observation;
    return planMigrations({ desired, observed, tables: {} }).steps.length > 0;
  };
  assert.equal(isAdmitted({ unverified: ['up'] }), false);
  assert.equal(isAdmitted({ state: 'repairing', differences: [{ server: 'up' }] }), false);
  assert.equal(isAdmitted({ unverified: ['up'], progress: { rows: 50_000 } }), true);
  assert.equal(isAdmitted({ unverified: ['down'] }), true);
  assert.equal(isAdmitted({ state: 'equal' }), true);
});

test('a release with another topology does not become active while the table check blocks the change', () => {
  const trial = { name: 'check', state: 'running' } as const;
  assert.deepEqual(stepsFor('galera', { state: 'ready', trial }), []);
  assert.deepEqual(stepsFor('galera', { state: 'ready' }), ['admit']);
  assert.deepEqual(stepsFor('single', { state: 'ready', trial }), ['admit']);
});
