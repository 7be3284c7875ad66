import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceStatus } from '@holdfast/engine/status';
import { SLOTS } from '@holdfast/sessions/protocol';
import { appFromData } from '@holdfast/spec/parse';
import { unevenTables } from './uneven-tables.ts';

function found(table: string, slots: readonly number[], more: Partial<InstanceStatus> = {}): string[] {
  const stateful = { key: { header: 'x-user' }, table };
  const app = appFromData({ name: 'shop', services: { web: { image: 'web:1', stateful } } });
  const instances = slots.map((own) => ({ state: 'ready', share: own / SLOTS, ...more }) as InstanceStatus);
  return unevenTables(app, { services: [{ name: 'web', stateful: true, wanted: 3, ready: 3, instances }] });
}

test('a steady table may differ by one slot, and is caught with two', () => {
  assert.deepEqual(found('steady', [21_845, 21_846, 21_845]), []);
  assert.deepEqual(found('steady', [21_844, 21_846, 21_846]), [
    'the owner table of web is uneven: its 3 instances have 21844 to 21846 slots',
  ]);
});

test('other tables, and one with an instance that warms up, may be uneven', () => {
  assert.deepEqual(found('ring', [20_000, 45_536]), []);
  assert.deepEqual(found('steady', [20_000, 45_536], { warm: 0.4 }), []);
});
