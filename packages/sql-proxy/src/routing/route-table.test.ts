import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RoutingUpdate } from './routing-update.ts';
import { choose, newRoute, verdictOf, type Route } from './route-table.ts';

const NOW = 100_000;
const TIMEOUT = 2_000;
const FRESH = { leasedUntil: NOW + 1, confirmedUntil: NOW + 1 };
const SILENT = { askedAt: NOW - TIMEOUT };
const REPLACED = { cut: 'its server has lost its role' };

function route(run: string, update: Partial<RoutingUpdate>, more: Partial<Route> = {}): Route {
  const offer = { primary: 'closed', coWriter: 'closed', replica: 'closed', epoch: 5 } as const;
  return {
    ...newRoute(run, { ...offer, run, turn: 1, port: 1, peers: [], timeout: TIMEOUT, ...update }),
    ...more,
  };
}

const verdicts = (...routes: Route[]): unknown[] =>
  routes.map((one) => verdictOf(routes, one, 'writes', NOW));

test('the primary gets statements only under a grant, and its sessions wait for as long as nobody replaces it', () => {
  assert.deepEqual(verdicts(route('a', { primary: 'open' }, FRESH)), ['use']);
  assert.deepEqual(verdicts(route('a', { primary: 'draining' }, FRESH)), ['finish']);
  assert.deepEqual(verdicts(route('a', { primary: 'paused' }, FRESH)), ['wait']);
  assert.deepEqual(verdicts(route('a', { primary: 'open' }, { ...FRESH, leasedUntil: NOW })), ['wait']);
  assert.deepEqual(verdicts(route('a', { primary: 'open' }, { askedAt: 0 })), ['wait']);
  assert.deepEqual(verdicts(route('a', {}, FRESH)), [REPLACED]);
});

test('a later epoch replaces a primary that goes on granting, even while its own grant has expired', () => {
  const stale = route('a', { primary: 'open' }, FRESH);
  const later = route('b', { primary: 'open', epoch: 6 });
  assert.deepEqual(verdicts(stale, later), [REPLACED, 'wait']);
  assert.equal(choose([stale, later], 'writes', NOW), later);
  assert.equal(choose([stale, route('b', { primary: 'paused', epoch: 6 })], 'writes', NOW), undefined);
});

test('a grant replaces a silent primary of any epoch', () => {
  for (const epoch of [5, 9]) {
    const gone = route('a', { primary: 'open', epoch }, { ...FRESH, ...SILENT });
    const next = route('b', { primary: 'open' }, FRESH);
    assert.deepEqual(verdicts(gone, next), [REPLACED, 'use']);
    assert.equal(choose([gone, next], 'writes', NOW), next);
  }
});

test('two primaries of one epoch get nothing, but one agent may have two addresses', () => {
  const open = (run: string): Route => route(run, { primary: 'open' }, FRESH);
  assert.deepEqual(verdicts(open('a'), open('b')), ['wait', 'wait']);
  assert.equal(choose([open('a'), open('b')], 'writes', NOW), undefined);
  assert.deepEqual(verdicts(open('a'), open('a')), ['use', 'use']);
});

test('a co-writer keeps working while it is about to become the primary', () => {
  const promoted = route('a', { primary: 'paused', coWriter: 'open' }, { confirmedUntil: NOW + 1 });
  assert.deepEqual(verdicts(promoted), ['use']);
  assert.equal(verdictOf([promoted], promoted, 'primary', NOW), 'wait');
});

test('reads go to the replica with the fewest sessions, and to the primary only without one', () => {
  const primary = route('a', { primary: 'open' }, FRESH);
  const busy = route('b', { replica: 'open' }, { sessions: 2 });
  const idle = route('c', { replica: 'open' });
  assert.equal(choose([primary, busy, idle], 'reads', NOW), idle);
  assert.equal(choose([primary, route('b', { replica: 'full' })], 'reads', NOW), primary);
  assert.equal(verdictOf([primary, idle], primary, 'reads', NOW), 'improve');
});

test('sessions leave a silent replica only if another server takes them', () => {
  const primary = route('a', { primary: 'open' }, FRESH);
  const silent = route('b', { replica: 'open' }, SILENT);
  assert.equal(verdictOf([silent], silent, 'reads', NOW), 'wait');
  assert.equal(verdictOf([primary, silent], silent, 'reads', NOW), 'finish');
  assert.equal(typeof verdictOf([primary, silent], silent, 'reads', NOW + 2 * TIMEOUT), 'object');
});
