import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberState } from '../cluster/member.ts';
import { allDesire, hasSuccessor } from './member-phase.ts';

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

test('a standby passes its role on only to a replica that stays and can apply writes', () => {
  const beside = (replica: Partial<MemberState>): boolean =>
    hasSuccessor([{ role: 'primary' }, { role: 'replica', applies: true, ...replica }]);
  assert.equal(beside({}), true);
  assert.equal(beside({ applies: false }), true);
  assert.equal(beside({ applies: false, problem: 'error 1032' }), false);
  assert.equal(beside({ isStopping: true }), false);
  assert.equal(hasSuccessor([undefined, { role: 'replica' }]), false);
});

test('the topology does not change while a former primary still accepts writes', () => {
  assert.equal(allDesire('replication', [{ role: 'primary', wanted: 'replication' }]), false);
});

test('nor does it change while a member that has just started has yet to follow the present one', () => {
  const started = { role: 'down', wanted: 'replication' } as const;
  assert.equal(allDesire('replication', [{ ...started, topology: 'replication' }]), false);
  assert.equal(allDesire('replication', [{ ...started, role: 'replica', topology: 'galera' }]), true);
});
