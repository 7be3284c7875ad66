import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberState } from '../cluster/member.ts';
import { allDesire } from './member-phase.ts';

test('a Galera cluster does not change its topology while a server joins', () => {
  const member = (isSynced: boolean): MemberState => ({
    role: 'replica',
    wanted: 'replication',
    galera: { runs: true, isPart: isSynced, isSynced, copies: false },
  });
  assert.equal(allDesire('replication', [member(true), member(false)]), false);
  assert.equal(allDesire('replication', [member(true), member(true)]), true);
  assert.equal(allDesire('galera', [{ role: 'replica', wanted: 'galera' }]), true);
});
