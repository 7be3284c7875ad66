import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  combinedContract,
  combinedContracts,
  combinedMigrations,
  combinedSet,
  contractOf,
} from './combined-migrations.ts';
import type { ContractObservation, MigrationsObservation } from './observation.ts';

const MAIN = { name: 'shop', isMain: true, set: 'a' };
const OTHER = { name: 'accounts', isMain: false, set: 'b' };
const BOTH = combinedSet([MAIN, OTHER]);

function combine(main: Partial<MigrationsObservation>, other: Partial<MigrationsObservation>) {
  const applied = { state: 'applied', applied: 1, pending: 0 } as const;
  return combinedMigrations([
    { ...MAIN, observed: { ...applied, set: 'a', ...main } },
    { ...OTHER, observed: { ...applied, set: 'b', ...other } },
  ]);
}

test('the main database alone keeps the hash and the contract that earlier releases have stored', () => {
  assert.equal(combinedSet([MAIN]), 'a');
  assert.equal(
    combinedContract([
      { ...MAIN, version: '3' },
      { ...OTHER, version: undefined },
    ]),
    '3',
  );
  assert.notEqual(combinedSet([{ ...OTHER, set: 'a' }]), 'a');
});

test("each database's contract is found again in the stored text", () => {
  const text = combinedContract([
    { ...MAIN, version: '3' },
    { ...OTHER, version: '1.2' },
  ]);
  const third = { name: 'account', isMain: false };
  assert.deepEqual(
    [MAIN, OTHER, third].map((one) => contractOf(text, one)),
    ['3', '1.2', undefined],
  );
  assert.equal(contractOf('accounts:2', MAIN), undefined);
});

test('a release is applied only once every database is', () => {
  assert.deepEqual(combine({}, {}), { state: 'applied', applied: 2, pending: 0, set: BOTH });
  assert.deepEqual(combine({}, { state: 'unknown', applied: 0, pending: 2 }), {
    state: 'unknown',
    applied: 1,
    pending: 2,
  });
  assert.notEqual(combine({ state: 'running', set: 'earlier' }, {}).set, BOTH);
});

test('a failure names its database, also in the command that it recommends', () => {
  const { state, set, problem } = combine(
    {},
    { state: 'held', problem: 'run holdfast migrate repair --applied V2:1' },
  );
  assert.deepEqual(
    [state, set, problem],
    ['held', BOTH, 'in accounts, run holdfast migrate repair --database accounts --applied V2:1'],
  );
});

test('the contract is due while that of any database is', () => {
  const of = (main: ContractObservation['state'], other?: ContractObservation['state']) =>
    combinedContracts([
      { ...MAIN, contract: { set: 'a', state: main, files: ['V2.sql'] } },
      { ...OTHER, contract: other && { set: 'b', state: other, files: ['V5.sql'] } },
    ]);
  assert.deepEqual(of('applied', 'pending'), { set: BOTH, state: 'pending', files: ['accounts/V5.sql'] });
  assert.deepEqual(of('applied', 'applied')?.files, ['V2.sql', 'accounts/V5.sql']);
  assert.equal(of('pending'), undefined);
});
