import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { DRAIN_TIMING, UpdateFeed } from './update-feed.ts';
import type { Access, Report } from './routing-update.ts';

const GRANT = 700;

/** Returns a feed, and a proxy that has just got a grant. */
async function followed() {
  const state = { now: 0, primary: 'open' as Access };
  const feed = new UpdateFeed({
    offer: () => ({ primary: state.primary, coWriter: 'closed', replica: 'closed', epoch: 1 }),
    about: () => ({ port: 1, peers: [], timeout: 2_000 }),
    writeLease: () => GRANT,
    clock: () => state.now,
  });
  const reports = new PassThrough({ objectMode: true });
  const gone = new AbortController();
  const grants: number[] = [];
  (feed.follow(reports, gone.signal) as PassThrough).on('data', ({ grant }: { grant?: number }) => {
    if (grant !== undefined) grants.push(grant);
  });
  const report = async (fields: Partial<Report>): Promise<void> => {
    reports.write({ seen: 0, settled: 0, ...fields });
    await settle();
  };
  await report({ asks: true });
  return { state, feed, report, grants, gone, turn: () => feed.publish().turn };
}

async function isPending(work: Promise<void>): Promise<boolean> {
  return (await Promise.race([work, settle('pending')])) === 'pending';
}

test('a drain waits for open transactions, then pauses the sessions and grants nothing until it is resumed', async () => {
  const { state, feed, report, grants, turn } = await followed();
  assert.equal(feed.drainPrimary(), false);
  await report({ seen: turn() });
  state.now = DRAIN_TIMING.response;
  assert.equal(feed.drainPrimary(), false);
  assert.equal(feed.publish().primary, 'draining');
  await report({ seen: turn(), settled: turn() });
  assert.equal(feed.drainPrimary(), true);
  state.now += 10 * DRAIN_TIMING.lapse;
  await report({ asks: true });
  feed.resumePrimary();
  await report({ asks: true });
  assert.deepEqual(grants, [GRANT, 0, GRANT]);
});

test('a drain waits neither for a frozen proxy nor for an endless transaction', async () => {
  for (const isFrozen of [true, false]) {
    const { state, feed, report, turn } = await followed();
    while (!feed.drainPrimary()) {
      if (!isFrozen) await report({ seen: turn() });
      state.now += 100;
    }
    assert.equal(state.now, isFrozen ? DRAIN_TIMING.response : DRAIN_TIMING.limit);
  }
});

test('a drain that nobody asks about any more ends by itself', async () => {
  const { state, feed } = await followed();
  feed.drainPrimary();
  state.now = DRAIN_TIMING.lapse + 1;
  assert.equal(feed.publish().primary, 'open');
});

test('a former primary is withdrawn when the proxy has seen that', async () => {
  const { state, feed, report, turn } = await followed();
  state.primary = 'closed';
  const withdrawn = feed.withdrawn();
  assert.ok(await isPending(withdrawn));
  await report({ seen: turn() });
  await withdrawn;
});

test('the grant of a proxy whose connection has broken is waited out', async () => {
  const { state, feed, gone } = await followed();
  gone.abort();
  state.primary = 'closed';
  const withdrawn = feed.withdrawn();
  assert.ok(await isPending(withdrawn));
  state.now = GRANT;
  await withdrawn;
});
