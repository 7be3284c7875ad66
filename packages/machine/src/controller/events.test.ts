import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Observation } from '@holdfast/engine/platform';
import { COMPONENT_NAMES } from '@holdfast/engine/status';
import { changesBetween } from './events.ts';

function observed(state: string, instances: object[] = []): Observation {
  const components = Object.fromEntries(COMPONENT_NAMES.map((name) => [name, { state }]));
  return { now: 0, instances, ...components } as unknown as Observation;
}

function lines(before: Observation, after: Observation): string[] {
  return changesBetween(before, after).map(({ part, text }) => `${part}: ${text}`);
}

test('every component reports its state when it changes, and only then', () => {
  assert.deepEqual(lines(observed('starting'), observed('ready')), [
    'database: ready',
    'migrations: ready',
    'ledger: ready',
    'backup: ready',
    'router: ready',
  ]);
  assert.deepEqual(lines(observed('ready'), observed('ready')), []);
});

test('a worker is ready without an address', () => {
  const instances = [
    { id: 'web-1', state: 'ready', host: '127.0.0.1', port: 8080 },
    { id: 'mail-1', state: 'ready', host: '127.0.0.1', port: 0 },
  ];
  assert.deepEqual(lines(observed('ready'), observed('ready', instances)), [
    'web-1: ready at 127.0.0.1:8080',
    'mail-1: ready',
  ]);
});

test('an instance that was told to stop is reported as stopped, and one that crashed as dead', () => {
  const instances = [
    { id: 'web-1', state: 'dead' },
    { id: 'web-2', state: 'dead', problem: 'exit code 1' },
  ];
  assert.deepEqual(lines(observed('ready'), observed('ready', instances)), [
    'web-1: stopped',
    'web-2: dead: exit code 1',
  ]);
});
