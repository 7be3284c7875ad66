import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasOnlyCopy, isCatchingUp, replicaStatus } from './replica-status.ts';

const MINUTE = 60_000;
const NOW = Date.UTC(2026, 0, 2);

/** All values are minutes before now. The last snapshot is a day old. */
function statusWith({ archive = 0, rows = 0, files = 0, delay = 0 }) {
  const ago = (minutes: number): number => NOW - minutes * MINUTE;
  return replicaStatus({
    now: NOW,
    skew: 0,
    settings: { site: { delay: delay * MINUTE } },
    head: { time: ago(archive), site: {} },
    position: { segment: 1, entry: 1, sequence: 1, digest: '', writes: 0, time: ago(rows) },
    filesUntil: ago(24 * 60),
    filesFollowedAt: ago(files),
    lacksFiles: false,
    obstacle: undefined,
    divergence: undefined,
    failures: [],
  });
}

test('neither a delay nor rare snapshots count as a lag of a replica site', () => {
  assert.equal(statusWith({ rows: 60, files: 4, delay: 60 }).state, 'ready');
});

test('a replica site names what is late, and whether waiting helps', () => {
  for (const [late, problem, passes] of [
    [{ rows: 1, files: 9 }, /lacks the rows/, true],
    [{ files: 6 }, /lacks the files/, true],
    [{ archive: 9, rows: 9, files: 9 }, /has archived nothing/, false],
  ] as const) {
    const status = statusWith(late);
    assert.match(status.problem ?? '', problem);
    assert.deepEqual([status.state, isCatchingUp(status)], ['failed', passes]);
  }
});

test('a site may have data of its own until it has found its position in the archive', () => {
  assert.equal(hasOnlyCopy(statusWith({}).site), true);
  for (const state of ['starting', 'released', 'leaving', 'diverged'])
    assert.equal(hasOnlyCopy({ role: 'replica', state }), false, state);
});
