import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { SLOTS } from '@holdfast/sessions/protocol';
import { ownerOfSlot } from '../owner-table.ts';
import { equallyWeighted, inOrder } from './member.ts';
import { ringPoints, ringTable } from './ring.ts';

interface Ring {
  readonly weights: Readonly<Record<string, number>>;
  /** Each member's points in ascending order. */
  readonly points: Readonly<Record<string, readonly number[]>>;
}

/** These come from uhashring; see ring.py next to the file. */
const RINGS = JSON.parse(
  readFileSync(new URL('../../test/vectors/ring.json', import.meta.url), 'utf8'),
) as Ring[];

const membersOf = ({ weights }: Ring): { id: string; weight: number }[] =>
  Object.entries(weights).map(([id, weight]) => ({ id, weight }));

test('the points are those of another ketama, for equal and for different weights', () => {
  for (const ring of RINGS) {
    const members = inOrder(membersOf(ring));
    const points = [...ringPoints(members)];
    members.forEach(({ id }, index) => {
      const own = points.filter((p) => p % 2 ** 16 === index).map((p) => Math.floor(p / 2 ** 16));
      assert.deepEqual(own, ring.points[id], id);
    });
  }
});

test('a slot belongs to the first point at or after its position, wrapping around at the end', () => {
  for (const ring of RINGS) {
    const all = Object.entries(ring.points)
      .flatMap(([id, points]) => points.map((point) => ({ id, point })))
      .toSorted((a, b) => a.point - b.point);
    const table = ringTable(undefined, 'login', membersOf(ring));
    for (let slot = 0; slot < SLOTS; slot += 7) {
      const next = all.find(({ point }) => point >= slot * 65_535) ?? all[0];
      assert.equal(ownerOfSlot(table, slot), next?.id, `slot ${slot}`);
    }
    assert.equal(
      ownerOfSlot(table, SLOTS - 1),
      (all.find(({ point }) => point >= 65_536 * 65_535) ?? all[0])?.id,
    );
  }
});

test('a member of average weight has 160 points, however many there are', () => {
  for (const count of [1, 2, 3, 7, 49, 200]) {
    const members = equallyWeighted(Array.from({ length: count }, (_, n) => `login-${n}`));
    assert.equal(ringPoints(members).length, 160 * count);
  }
});
