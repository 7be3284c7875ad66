import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import type { LedgerObservation } from '../../platform/observation.ts';
import type { ResolvedApp } from '../../platform/platform.ts';
import { sampleObservation } from '../../../test/sample-observations.ts';
import { isSettled, MACHINE_PHASES, plan } from '../plan.ts';

const file = { name: 'shop', services: { web: { run: 'web' } }, database: { topology: 'single' } };

function preparedWith(more: object): ResolvedApp {
  return { app: appFromData({ ...file, ...more }), templates: { web: 'w' }, structure: 's' };
}

const withLedger = preparedWith({ ledger: { store: 'database' } });

/** The steps for the ledger and the service, and whether everything is as wanted. */
function planned(ledger: LedgerObservation | undefined, active = withLedger): [string[], boolean] {
  const router = { state: 'absent', since: 0, backends: {} } as const;
  const observed = sampleObservation({ database: { state: 'ready' }, router, ...(ledger && { ledger }) });
  const phases = plan(MACHINE_PHASES, {
    desired: { latest: active, active, scale: {} },
    observed,
    tables: {},
  });
  const steps = phases.flatMap((phase) => phase.steps.map(({ kind }) => kind));
  const own = phases.filter(({ name }) => name === 'ledger');
  return [[...new Set(steps)].filter((kind) => kind !== 'start-router'), isSettled(own)];
}

test('services wait for a ledger that has not created its tables yet, and for no other', () => {
  assert.deepEqual(planned(undefined), [['start-ledger'], false]);
  assert.deepEqual(planned({ state: 'starting' }), [[], false]);
  assert.deepEqual(planned({ state: 'absent', hasTables: true }), [
    ['start-ledger', 'start-instance'],
    false,
  ]);
  assert.deepEqual(planned({ state: 'ready' }), [['start-instance'], true]);
  assert.deepEqual(planned({ state: 'failed', problem: 'a log was changed' }), [['start-instance'], false]);
});

test('a ledger is replaced when its settings have changed, and stopped when the file has none', () => {
  assert.deepEqual(planned({ state: 'ready', isOutdated: true }), [
    ['start-ledger', 'start-instance'],
    false,
  ]);
  assert.deepEqual(planned({ state: 'ready' }, preparedWith({})), [['stop-ledger', 'start-instance'], false]);
  assert.deepEqual(planned(undefined, preparedWith({})), [['start-instance'], true]);
});

test('a ledger needs a database, its name and its variable', () => {
  const refused = (more: object, word: RegExp): void =>
    assert.throws(() => appFromData({ ...file, ledger: { store: 'database' }, ...more }), word);
  refused({ database: undefined }, /ledger: there is no database/);
  refused(
    { services: { ledger: { run: 'x' } } },
    /services\.ledger: remove it: this name is reserved for the ledger/,
  );
  const env = { LEDGER_URL: { value: 'x' } };
  refused({ services: { web: { run: 'x', env } } }, /LEDGER_URL: remove it: with a ledger, Holdfast sets it/);
  // Without a ledger these words are the user's own.
  appFromData({ ...file, services: { ledger: { run: 'x', env } } });
});
