import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReplicatedTable } from '@holdfast/router/handoff';
import { draftOf, tableFromDraft } from '@holdfast/router/testing';
import type { Member } from '@holdfast/sessions/protocol';
import { givingInstance } from '@holdfast/sessions/testing/giving-instance';
import { HandoffCoordinator, broadcastTable, type PreEncodedTable } from './coordinator.ts';

test('a table is sent to all instances at once, and only the involved ones are awaited for long', async () => {
  const notified: string[] = [];
  const taken = new Map<string, () => void>();
  const tell = (url: string): Promise<void> => {
    notified.push(url);
    return new Promise((resolve) => taken.set(url, resolve));
  };
  let isOver = false;
  const over = broadcastTable(['new', 'old'], ['deaf', 'slow'], tell).then(() => (isOver = true));
  assert.deepEqual(notified, ['new', 'old', 'deaf', 'slow']);
  for (const url of ['new', 'slow']) taken.get(url)?.();
  await Promise.race([over, Promise.resolve()]);
  assert.equal(isOver, false);
  taken.get('old')?.();
  await over;
});

/** The first member owns every slot, and the second is the backup owner. */
function tableOf(...members: readonly Member[]): ReplicatedTable {
  const draft = draftOf(undefined, members);
  draft.owners.fill(0);
  draft.seconds.fill(1);
  return tableFromDraft(undefined, draft, { service: 'login' });
}

const about = { kind: 'hand-over', service: 'login', epoch: 2, as: 'owner', reason: '' } as const;

test('slots are handed off in batches, and an instance that rejects a delta gets the full table', async () => {
  await using giver = await givingInstance('a');
  await using taker = await givingInstance('b', { isPlain: true });
  const from = giver.member;
  const to = taker.member;
  const work = new HandoffCoordinator({
    token: () => Promise.resolve('secret'),
    urls: () => [from.url, to.url],
  });
  const stored: ReplicatedTable[] = [];
  const store = ({ table }: PreEncodedTable): Promise<void> => Promise.resolve(void stored.push(table));
  await work.handOff({ ...about, from, to, slots: [1, 2, 3, 4, 5], atATime: 2 }, tableOf(from, to), store);
  assert.deepEqual(giver.asked, [2, 2, 1]);
  assert.deepEqual(
    stored.map(({ epoch, slots }) => [epoch, slots.filter((owner) => owner === 1).length]),
    [2, 3, 4].map((epoch, step) => [epoch, [2, 4, 5][step]]),
  );
  assert.deepEqual(giver.received, ['2 changes', '3 changes', '4 changes']);
  assert.deepEqual(taker.received, ['2 changes', '2 whole', '3 changes', '3 whole', '4 changes', '4 whole']);
  assert.equal(work.activity('login').isBusy, false);
});

test('a handoff stops early when another instance starts draining, but not for its source or one that was draining before', async () => {
  for (const [leaving, asked] of [
    ['b/1', [1]],
    ['a/1', [1, 1, 1]],
    ['d/1', [1, 1, 1]],
  ] as const) {
    const onAsked = (): void => work.giveWay('login', new Set([leaving]));
    await using giver = await givingInstance('a', { onAsked });
    const { member: from } = giver;
    const to = { ...from, id: 'c', incarnation: 'c/1' };
    const work = new HandoffCoordinator({ token: () => Promise.resolve('secret'), urls: () => [] });
    const order = { ...about, from, to, slots: [1, 2, 3], atATime: 1 };
    work.giveWay('login', new Set(['d/1']));
    await work.handOff(order, tableOf(from, to), () => Promise.resolve());
    assert.deepEqual(giver.asked, asked);
  }
});
