import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unexpectedDrift, type ExpectedDrift } from './expected-drift.ts';
import type { Drift } from '../shadow/prediction.ts';

function differs(drift: Drift, known: Partial<ExpectedDrift> = {}): boolean {
  const nothing = { others: new Set<string>(), counted: new Set<string>(), live: new Map<string, string>() };
  return unexpectedDrift([drift], { ...nothing, ...known }).length > 0;
}

test("another application's objects are not drift, unless the files create them too", () => {
  const others = new Set(['table blog']);
  assert.ok(!differs({ object: 'table blog', found: 'a' }, { others }));
  assert.ok(differs({ object: 'table blog', expected: 'a', found: 'b' }, { others }));
  assert.ok(differs({ object: 'table shop', found: 'a' }, { others }));
});

test("a different definer or session is drift only if Holdfast ran the object's file", () => {
  const made = (by: string, mode: string): string =>
    `ROUTINE_DEFINITION: x\nSQL_MODE: ${mode}\nDEFINER: ${by}`;
  const drift = { object: 'procedure p', expected: made('a', 'ANSI'), found: made('b', ''), by: '1' };
  assert.ok(!differs(drift, { counted: new Set(['1']) }));
  assert.ok(differs(drift, { counted: new Set(['2']) }));
  assert.ok(differs({ ...drift, found: 'ROUTINE_DEFINITION: y' }, { counted: new Set(['1']) }));
});

test('partitions are not drift if the database rotates them itself', () => {
  const table = (columns: string, ...names: string[]): string =>
    `CREATE TABLE \`v\` (\n${columns}\n) ENGINE=InnoDB\n PARTITION BY RANGE (\`a\`)\n(${names.map((name) => `PARTITION ${name}`).join(',\n ')})`;
  const drift = { object: 'table v', expected: table('a', 'p1', 'p2'), found: table('a', 'p2', 'p3') };
  const live = new Map([['event e', 'EVENT_DEFINITION: alter table v drop partition p1']]);
  assert.ok(!differs(drift, { live }));
  assert.ok(!differs({ ...drift, by: '1' }, { live, counted: new Set(['1']) }));
  assert.ok(differs(drift));
  assert.ok(differs({ ...drift, found: table('b', 'p2', 'p3') }, { live }));
});
