import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addedMembers, membersUpdate } from './added-members.ts';
import { NO_LEASE, parseLease } from './lease.ts';

const members = (count: number) =>
  Array.from({ length: count }, (_, n) => ({
    id: `db-${n}`,
    host: 'h',
    port: n,
    agentPort: n,
    group: { groupPort: 1, transferPort: 2 },
  }));
const leaseWith = (count?: number) =>
  parseLease(
    JSON.stringify({ ...NO_LEASE, epoch: 1, members: count === undefined ? undefined : members(count) }),
  );
const running = (...startedWith: number[]) => ({ startedWith, hasSurplus: false });

test('the lease lists the members while an agent was started with fewer', () => {
  assert.equal(membersUpdate(members(3), running(3, 3, 3), leaseWith()), undefined);
  assert.deepEqual(membersUpdate(members(5), running(3, 3, 3), leaseWith()), { members: members(5) });
  assert.equal(membersUpdate(members(5), running(3, 5, 5), leaseWith(5)), undefined);
  assert.deepEqual(membersUpdate(members(5), running(5, 5, 5), leaseWith(5)), { members: null });
  assert.equal(membersUpdate(members(5), running(3), NO_LEASE), undefined);
});

test('a removed member leaves the lease once it has stopped, also when nothing runs', () => {
  assert.equal(membersUpdate(members(4), { startedWith: [3, 5], hasSurplus: true }, leaseWith(5)), undefined);
  assert.deepEqual(membersUpdate(members(4), running(3, 5), leaseWith(5)), { members: members(4) });
  assert.deepEqual(membersUpdate(members(3), running(), leaseWith(5)), { members: null });
});

test('an agent never forgets a member that it was started with', () => {
  assert.deepEqual(addedMembers(3, leaseWith(5)), members(5).slice(3));
  assert.deepEqual(addedMembers(5, leaseWith(3)), []);
  assert.deepEqual(addedMembers(3, leaseWith()), []);
});
