import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '../../app/parse.ts';
import type { DatabaseObservation, Observation } from '../../platform/observation.ts';
import type { ResolvedApp } from '../../platform/platform.ts';
import { planMigrations } from './migrations.ts';

function prepared(topology: string): ResolvedApp {
  const app = appFromData({ name: 'shop', services: { web: { image: 'web:1' } }, database: { topology } });
  return { app, templates: { web: 'w1' }, structure: 's1' };
}

function stepsFor(topology: string, database: DatabaseObservation): string[] {
  const desired = { latest: prepared(topology), active: prepared('single'), scale: {} };
  const observed = { database, migrations: { state: 'none' }, instances: [] } as unknown as Observation;
  return planMigrations({ desired, observed, tables: {} }).steps.map(({ kind }) => kind);
}

test('a release with another topology does not become active while the table check blocks the change', () => {
  const trial = { name: 'check', state: 'running' } as const;
  assert.deepEqual(stepsFor('galera', { state: 'ready', trial }), []);
  assert.deepEqual(stepsFor('galera', { state: 'ready' }), ['admit']);
  assert.deepEqual(stepsFor('single', { state: 'ready', trial }), ['admit']);
});
