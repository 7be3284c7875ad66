import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MigrationPhase } from './files/migration-set.ts';
import {
  appliedContract,
  contractWarning,
  divideByContract,
  hasContract,
  type PhaseSplit,
} from './release-phase.ts';

type File = Readonly<{ file: string; phase: MigrationPhase; version: string }>;

const file = (version: string, phase: MigrationPhase = 'expand'): File => ({
  file: `V${version}`,
  phase,
  version,
});
const divided = (...files: readonly File[]): PhaseSplit<File> => divideByContract(files, (one) => one);

test('without a contract everything may be applied', () => {
  const files = [file('1'), file('2', 'backfill')];
  assert.deepEqual(divided(...files), { now: files, later: [] });
  assert.deepEqual(divided(), { now: [], later: [] });
});

test('contracts at the end wait, and what comes before them does not', () => {
  const expand = file('1');
  const fill = file('2', 'backfill');
  const first = file('3', 'contract');
  const second = file('4', 'contract');
  assert.deepEqual(divided(expand, fill, first, second), { now: [expand, fill], later: [first, second] });
  assert.deepEqual(divided(first), { now: [], later: [first] });
});

test('a repeatable file is applied although it comes last', () => {
  const contract = file('3', 'contract');
  const view = file('R:view');
  assert.deepEqual(divided(contract, view), { now: [view], later: [contract] });
});

test('a file after a contract migration is reported with both names, since it can run neither before nor after it', () => {
  const { problem = '' } = divided(file('1'), file('2', 'contract'), file('3'));
  assert.match(problem, /^V3 comes after the contract V2, .*Release the files up to V2 first/);
});

test('applying a contract migration by hand gives a warning', () => {
  assert.match(contractWarning([file('1'), file('2', 'contract')]) ?? '', /^V2: .*cannot roll back/);
  assert.equal(contractWarning([file('1'), file('2', 'backfill')]), undefined);
});

test('the last applied contract migration decides which versions can be rolled back to', () => {
  const expand = file('1');
  const first = file('2', 'contract');
  const last = file('10', 'contract');
  assert.deepEqual(appliedContract([expand, first, last]), { state: 'applied', files: ['V10'] });
  assert.deepEqual(appliedContract([expand]), { state: 'none', files: [] });
  assert.equal(hasContract([expand, first, last], '10'), true);
  assert.equal(hasContract([expand, first], '10'), false);
  assert.equal(hasContract([expand], '2'), false);
});
