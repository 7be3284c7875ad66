import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceObservation } from '@holdfast/engine/platform';
import { parseApp } from '@holdfast/spec/parse';
import { sampleInstance, sampleObservation } from '@holdfast/engine/testing/sample-observations';
import { withUsers } from './user-counts.ts';

const app = parseApp(
  `name: shop
services:
  login: { run: x, instances: { min: 2, max: 3 }, stateful: { key: { header: u } } }
  notes: { run: x, instances: { min: 2, max: 3 }, stateful: { key: { header: u }, handoff: true } }
routes: { /: login, /notes: notes }
`,
  'holdfast.yaml',
);
const active = { app, templates: {}, structure: 's' };

function instance(service: string, ordinal: number, sessions?: number): InstanceObservation {
  const answer = { sessions } as NonNullable<InstanceObservation['session']>['answer'];
  const isKnown = sessions !== undefined && answer !== undefined;
  return sampleInstance(`${service}-${ordinal}`, isKnown ? { session: { isSilent: false, answer } } : {});
}

async function users(instances: readonly InstanceObservation[]): Promise<Record<string, number | undefined>> {
  const desired = { latest: active, active, scale: {} };
  const pins = async (): Promise<Record<string, number>> => ({ 'login-1': 4, 'login-2': 9, 'login-3': 1 });
  const known = await withUsers(sampleObservation({ instances }), desired, pins);
  return Object.fromEntries(known.instances.map(({ id, users: count }) => [id, count]));
}

test('users are counted only for services that are scaling down', async () => {
  const [one, two, three] = [1, 2, 3].map((ordinal) => instance('login', ordinal));
  const notes = [instance('notes', 1, 5), instance('notes', 2, 3)];
  assert.ok(one && two && three);
  assert.deepEqual(await users([one, two, ...notes]), {
    'login-1': undefined,
    'login-2': undefined,
    'notes-1': undefined,
    'notes-2': undefined,
  });
  assert.deepEqual(await users([one, two, three]), { 'login-1': 4, 'login-2': 9, 'login-3': 1 });
});

test('an instance with handoff reports its own session count', async () => {
  const notes = [instance('notes', 1, 5), instance('notes', 2, 3), instance('notes', 3, 8)];
  assert.deepEqual(await users(notes), { 'notes-1': 5, 'notes-2': 3, 'notes-3': 8 });
});
