import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberState } from '../cluster/member.ts';
import { mayStartScheduler, statusOf, type StoredEvent } from './event-plan.ts';

const event = (status: StoredEvent['status'], more: Partial<StoredEvent> = {}): StoredEvent => ({
  database: 'shop',
  name: 'tick',
  modified: 100,
  status,
  isOver: false,
  ...more,
});
const replicated = event('SLAVESIDE_DISABLED');

test('a replicated event takes the status that the other members agree on', () => {
  assert.equal(statusOf(replicated, [replicated, event('ENABLED')]), 'ENABLED');
  assert.equal(statusOf(replicated, [event('DISABLED'), event('DISABLED')]), 'DISABLED');
  assert.equal(statusOf(event('DISABLED'), [event('ENABLED')]), 'DISABLED');
});

test('its status stays unknown without a witness of the same version, or while they disagree', () => {
  for (const elsewhere of [
    [],
    [replicated],
    [event('ENABLED', { modified: 99 })],
    [event('ENABLED', { name: 'tock' })],
    [event('ENABLED'), event('DISABLED')],
  ])
    assert.equal(statusOf(replicated, elsewhere), undefined, JSON.stringify(elsewhere));
});

test('a kept one-time event is not enabled after its time', () => {
  assert.equal(statusOf({ ...replicated, isOver: true }, [event('ENABLED')]), 'DISABLED');
});

test('on Galera the scheduler starts only when every other server in the cluster is known to have stopped its own', () => {
  const member = (size: number, runsEvents?: boolean, isPart = true): MemberState => ({
    role: 'replica',
    runsEvents,
    galera: { runs: true, isPart, isSynced: isPart, size },
  });
  assert.equal(mayStartScheduler(member(3), [member(3), member(3)]), true);
  assert.equal(mayStartScheduler(member(3), [member(3), member(3, true)]), false);
  assert.equal(mayStartScheduler(member(3), [member(3), undefined]), false, 'only its agent hangs');
  assert.equal(mayStartScheduler(member(2), [member(2), undefined]), true);
  assert.equal(mayStartScheduler(member(2), [member(2), member(1, true, false)]), true, 'it has no quorum');
  assert.equal(mayStartScheduler({ role: 'primary' }, [undefined, undefined]), true);
});
