import assert from 'node:assert/strict';
import { test } from 'node:test';
import { difference } from '../schema/schema-difference.ts';
import { matchingVersion, matchAt } from './schema-match.ts';

/** Returns a step that changes one object from `before` to `after`. */
function step(object: string, before: string | undefined, after: string | undefined) {
  return { changes: [difference(object, after, before)] };
}

const steps = [
  step('table orders', undefined, 'note'),
  step('table orders', 'note', undefined),
  step('table orders', undefined, 'price'),
  { changes: [] },
  step('table orders', 'price', 'price, paid'),
  step('table bills', undefined, 'sum'),
];
const known = { steps, repeatedFrom: steps.length };
const milestones = [1, 2, 3, 4, 5, 6].map((count) => ({ version: String(count), count }));

function objectsAt(count: number, live: Readonly<Record<string, string>>): string[] {
  return matchAt(known, count, new Map(Object.entries(live))).differences.map(({ object }) => object);
}

test('a schema that is behind or ahead of a version differs from it', () => {
  const live = { 'table orders': 'price' };
  assert.deepEqual(objectsAt(3, live), []);
  assert.deepEqual(objectsAt(5, live), ['table orders']);
  assert.deepEqual(objectsAt(2, live), ['table orders'], 'what a file drops is still there');
  assert.deepEqual(
    objectsAt(4, { ...live, 'table bills': 'sum' }),
    ['table bills'],
    'what only a later file makes is there already',
  );
});

test('the last matching version is found, even after files that change only rows', () => {
  const at = (live: Readonly<Record<string, string>>): string | undefined =>
    matchingVersion(known, milestones, new Map(Object.entries(live)));
  assert.equal(at({ 'table orders': 'price', 'table migrations': 'version' }), '4');
  assert.equal(at({ 'table orders': 'price, paid' }), '5');
  assert.equal(at({ 'table orders': 'something else' }), undefined);
});

test('objects that no file touches belong to other applications', () => {
  const live = new Map([
    ['database', 'utf8mb4'],
    ['table orders', 'price'],
    ['table migrations', 'version'],
  ]);
  assert.deepEqual(matchAt(known, 3, live).others, ['table migrations']);
  assert.deepEqual(matchAt({ steps: [], repeatedFrom: 0 }, 0, live).others, [
    'table orders',
    'table migrations',
  ]);
});

test("a repeatable file's objects may already exist, and are not foreign", () => {
  const live = new Map([['view v', 'as the other tool made it']]);
  const made = { steps: [step('view v', undefined, 'select 1')], repeatedFrom: 0 };
  assert.deepEqual(matchAt(made, 0, live), { differences: [], otherwiseMade: [], others: [] });
  assert.equal(matchAt({ ...made, repeatedFrom: 1 }, 0, live).differences.length, 1);
});

test("a view's definer and session settings are not a schema difference", () => {
  const view = (definer: string, sql: string): string => `VIEW_DEFINITION: ${sql}\nDEFINER: ${definer}`;
  const made = { steps: [step('view v', undefined, view('(the migrator)', 'select 1'))], repeatedFrom: 1 };
  const found = matchAt(made, 1, new Map([['view v', view('flyway@%', 'select 1')]]));
  assert.deepEqual([found.differences, found.otherwiseMade], [[], ['view v']]);
  const changed = matchAt(made, 1, new Map([['view v', view('(the migrator)', 'select 2')]]));
  assert.equal(changed.differences.length, 1);
});
