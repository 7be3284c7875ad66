import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { CoordinationLease } from '@holdfast/kube/controllers';
import { NodeHeartbeats } from './node-verdicts.ts';

const SILENT_FROM = 3;

/**
 * Follows a node whose probes fail from second 0 on, and returns the verdict of each second.
 * @param renewedAt returns the second of the last renewal, or undefined if the Lease cannot be read
 */
function verdicts(seconds: number, renewedAt: (second: number) => number | undefined): string[] {
  const heartbeats = new NodeHeartbeats();
  return Array.from({ length: seconds }, (_, second) => {
    const renewal = renewedAt(second);
    const wasSilent = second >= SILENT_FROM;
    const lease = { metadata: { name: 'b' }, spec: { leaseDurationSeconds: 40, renewTime: String(renewal) } };
    if (renewal !== undefined)
      heartbeats.note('b', lease as CoordinationLease, { wasSilent, now: second * 1_000 });
    const found = heartbeats.verdicts(new Map(wasSilent ? [['b', second * 1_000]] : []));
    return (['dead', 'blocked', 'silent'] as const).find((kind) => found[kind].has('b')) ?? 'well';
  });
}

test('a silent node is dead once its renewal is 5 s late', () => {
  const found = verdicts(30, () => 0);
  assert.deepEqual([found.indexOf('silent'), found.indexOf('dead'), found.at(-1)], [3, 16, 'dead']);
});

test("a renewal that was under way at the node's death does not contradict it", () => {
  assert.equal(verdicts(30, (second) => Number(second >= 2)).at(-1), 'dead');
});

test('a node that renews its Lease is never dead, whenever the Lease can be read', async () => {
  const outages = fc.array(fc.tuple(fc.nat(100), fc.nat(30)), { maxLength: 4 });
  await fc.assert(
    fc.property(fc.integer({ min: 10, max: 14 }), fc.nat(13), outages, (interval, phase, unreadable) => {
      const found = verdicts(200, (second) =>
        unreadable.some(([from, length]) => second >= from && second < from + length)
          ? undefined
          : Math.floor((second + phase) / interval),
      );
      assert.deepEqual([found.includes('dead'), found.at(-1)], [false, 'blocked']);
    }),
  );
});

test('probes that were contradicted are no witness for a later outage of the kubelet', () => {
  assert.equal(verdicts(100, (second) => Math.min(2, Math.floor(second / 10))).at(-1), 'blocked');
});

test('the time in which the API server is down is no evidence', () => {
  assert.equal(verdicts(50, (second) => (second < 5 || second > 45 ? 0 : undefined)).at(-1), 'silent');
});

test('without a readable Lease, a verdict is dropped after a minute', () => {
  const found = verdicts(100, () => undefined);
  assert.deepEqual([found.includes('dead'), found.indexOf('blocked')], [false, 61]);
});
