import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEASE, type DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import type { DatabaseMember } from './observation.ts';
import { switchoverOf, type PrimaryGap } from './primary-gap.ts';

const NOW = 1e6;
const LEASE: DatabaseLease = {
  ...NO_LEASE,
  epoch: 2,
  primary: 'a',
  state: 'active',
  standby: { id: 'b', life: '1' },
};
const RELEASED = { state: 'released', wanted: 'b' } as const;
const PROMOTING = { state: 'promoting', primary: 'b' } as const;
const KILLED = { state: 'unready', problem: 'its agent does not respond' } as const;

interface Scene {
  readonly lease?: Partial<DatabaseLease>;
  readonly a?: Partial<DatabaseMember>;
  readonly b?: Partial<DatabaseMember>;
  readonly gap?: PrimaryGap;
}

function successor({ lease, a, b, gap }: Scene): string | undefined {
  const ready = { role: 'replica', state: 'ready', address: '' } as const;
  const members = [
    { id: 'a', ...ready, ...a },
    { id: 'b', ...ready, ...b },
  ];
  return switchoverOf({ ...LEASE, ...lease }, members, gap, NOW).switchingTo;
}

test('every step of a switchover is recognized, also in a drain', () => {
  const scenes: Scene[] = [
    { a: { role: 'primary', state: 'unready', problem: 'pod a is terminating' } },
    { lease: { wanted: 'b' } },
    { lease: RELEASED },
    { lease: PROMOTING, gap: { since: NOW - 2_000, isOutage: false } },
    { lease: { primary: 'b' } },
  ];
  for (const scene of scenes) assert.equal(successor(scene), 'b', JSON.stringify(scene));
});

test('a failure is not taken for a switchover, and neither is one that is stuck', () => {
  const scenes: Scene[] = [
    { lease: { wanted: 'b' }, a: { role: 'primary' } },
    { a: KILLED },
    { lease: { wanted: 'b' }, a: KILLED },
    { lease: RELEASED, b: KILLED },
    { lease: { ...RELEASED, blocked: 'Holdfast waits' } },
    { lease: { ...PROMOTING, failover: { from: 'a', at: NOW - 100 } } },
    { lease: PROMOTING, gap: { since: NOW - 2_000, isOutage: true } },
    { lease: RELEASED, gap: { since: NOW - 60_000, isOutage: false } },
  ];
  for (const scene of scenes) assert.equal(successor(scene), undefined, JSON.stringify(scene));
});
