import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { GALERA } from '../recovery/data-report.ts';
import { NO_LEASE, type DatabaseLease } from '../cluster/lease.ts';
import { nextStart, type NextStart, type GaleraPeer } from './next-start.ts';
import { positionText } from './position.ts';

const CLUSTER = '5f495ae7-fdd8-11f1-a93f-2602c6204174';
const ANOTHER = 'b64d4f00-fdd8-11f1-836d-d2fe31ce0204';
const ORDER = ['a', 'b', 'c'];

function standing(id: string, seqno: number | null | undefined, more: Partial<GaleraPeer> = {}): GaleraPeer {
  const position = typeof seqno === 'number' ? { uuid: CLUSTER, seqno } : seqno;
  const text = position && positionText(position);
  const data = { hasData: position !== null, history: position ? GALERA : undefined, position: text };
  return { id, isPart: false, runs: false, position, data: seqno === undefined ? undefined : data, ...more };
}

const part = (id: string, seqno: number, keptFrom = 1): GaleraPeer =>
  standing(id, seqno, { isPart: true, runs: true, keptFrom });

/** Returns the first member's decision. */
function next(
  [self = standing('a', null), ...others]: readonly GaleraPeer[],
  lease: Partial<DatabaseLease> = {},
  { isOverdue = false, failedDonor = '', order = ORDER } = {},
): NextStart {
  const known = { ...NO_LEASE, primary: 'a', position: `${CLUSTER}:5`, ...lease };
  const queue = others.map((other) => ({ ...other, isOverdue }));
  return nextStart({ self, others, queue, order, lease: known, failedDonor });
}

test('a server joins by IST as long as another one has the write-sets that it lacks', () => {
  assert.deepEqual(next([standing('b', 7), part('a', 9)]), { kind: 'join' });
  assert.deepEqual(next([standing('b', 7), part('a', 99, 9)]), {
    kind: 'clone',
    from: 'a',
    isRedundant: true,
  });
  assert.deepEqual(next([standing('b', null), part('a', 9), part('c', 9)]), {
    kind: 'clone',
    from: 'c',
    isRedundant: false,
  });
  const strange = standing('b', 7, { position: { uuid: ANOTHER, seqno: 7 } });
  assert.deepEqual(next([strange, part('a', 9)]), { kind: 'clone', from: 'a', isRedundant: false });
  assert.equal(next([standing('b', 12), part('a', 9)]).kind, 'wait', 'the others apply what they have');
});

test('servers join one at a time, but do not wait forever', () => {
  const waiting = [standing('c', 7), part('a', 9), standing('b', 7)];
  assert.deepEqual(next(waiting), { kind: 'queue', behind: 'b' });
  assert.deepEqual(next(waiting, {}, { isOverdue: true }), { kind: 'join' });
  assert.deepEqual(next([standing('b', 7), part('a', 9), standing('c', 7)]), { kind: 'join' });
});

test('servers clone one at a time, so that the next one has another donor', () => {
  const fresh = standing('c', null);
  const writer = part('a', 9);
  assert.deepEqual(next([fresh, writer, standing('b', null)]), { kind: 'queue', behind: 'b' });
  const copying = standing('b', null, { copies: true });
  for (const isOverdue of [true, false])
    assert.deepEqual(next([fresh, writer, copying], {}, { isOverdue }), { kind: 'wait', for: 'b' });
  const late = { kind: 'clone', from: 'a', isRedundant: false } as const;
  assert.deepEqual(next([fresh, writer, standing('b', null)], {}, { isOverdue: true }), late);
  assert.deepEqual(next([standing('b', null), writer, fresh]), late);
  assert.deepEqual(next([fresh, writer, part('b', 9)]), { kind: 'clone', from: 'b', isRedundant: false });
});

test('exactly one of the waiting members goes next, whatever their volumes hold, and a join goes before a clone', async () => {
  const volumes = {
    recent: { uuid: CLUSTER, seqno: 70 },
    old: { uuid: CLUSTER, seqno: 7 },
    foreign: { uuid: ANOTHER, seqno: 70 },
    empty: null,
  };
  const order = ['a', 'b', 'c', 'd', 'e'];
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom(...Object.values(volumes)), { minLength: 1, maxLength: 4 }),
      (positions) => {
        const waiting = positions.map((position, n) => standing(order[n] ?? '', 0, { position }));
        const going = waiting
          .map(
            (self) =>
              next([self, part('e', 99, 50), ...waiting.filter((other) => other !== self)], {}, { order })
                .kind,
          )
          .filter((kind) => kind !== 'queue');
        assert.deepEqual(going, [positions.includes(volumes.recent) ? 'join' : 'clone']);
      },
    ),
    { seed: 1, numRuns: 500 },
  );
});

test('after a clone has failed, another donor is tried if there is one', () => {
  const fresh = standing('c', null);
  const writer = part('a', 9);
  const failed = { failedDonor: 'b' };
  assert.partialDeepStrictEqual(next([fresh, writer, part('b', 9)], {}, failed), { from: 'a' });
  assert.partialDeepStrictEqual(next([fresh, part('b', 9)], {}, failed), { from: 'b' });
});

test('a new cluster starts from the data of the previous primary', () => {
  const fresh = { primary: null, position: null };
  const none = [standing('a', null), standing('b', null), standing('c', null)];
  assert.deepEqual(next(none, fresh), { kind: 'new-cluster' });
  assert.deepEqual(next(none.toReversed(), fresh), { kind: 'wait', for: 'a' });
  const replicas = none.map((one) => ({ ...one, data: { hasData: true, history: 'h', position: null } }));
  assert.deepEqual(next(replicas, { primary: 'b', position: null }), { kind: 'wait', for: 'b' });
  assert.equal(next(replicas, fresh).kind, 'ask', 'they were members, and the lease is lost');
});

test('without the lease the cluster is bootstrapped only if every volume is intact', () => {
  const lost = { primary: null, position: null };
  assert.deepEqual(next([standing('b', 9), standing('a', 8), standing('c', 8)], lost), { kind: 'begin' });
  assert.equal(next([standing('a', null), standing('b', 9), standing('c', 9)], lost).kind, 'ask');
  assert.equal(next([standing('a', null), standing('b', null), standing('c', undefined)], lost).kind, 'ask');
  assert.equal(next([standing('a', 9), standing('b', null), standing('c', 9)], lost).kind, 'ask');
});

test("without the writer's volume the others continue only if they must have applied its last write", () => {
  const kindOf = (seqno: number, lease: Partial<DatabaseLease>, runs = false): string =>
    next([standing('b', seqno, { runs }), standing('a', null), standing('c', seqno)], lease).kind;
  assert.equal(kindOf(7, { activity: 'busy' }), 'ask');
  assert.equal(kindOf(7, { activity: 'busy' }, true), 'begin');
  assert.equal(kindOf(7, { activity: 'final' }), 'begin');
  assert.equal(kindOf(5, { activity: 'idle' }), 'begin');
  assert.equal(kindOf(6, { activity: 'idle' }), 'ask');
});

test("the last writes are expected on the former writer's volume until its successor has recorded its own", () => {
  const kindOf = (former: number | null, lease: Partial<DatabaseLease>): string =>
    next([standing('c', 8_276), standing('a', former), standing('b', 8_172)], {
      primary: 'b',
      state: 'promoting',
      position: `${CLUSTER}:8180`,
      flushed: { a: `${CLUSTER}:8180` },
      ...lease,
    }).kind;
  assert.equal(kindOf(8_189, {}), 'begin', 'b was killed before it had caught up');
  assert.equal(kindOf(8_179, {}), 'ask');
  assert.equal(kindOf(null, {}), 'ask');
  assert.equal(kindOf(null, { primary: 'c' }), 'ask', 'c is past the position, but may lack later writes');
  assert.equal(kindOf(8_189, { primary: null, state: 'released' }), 'begin', 'the right volume is back');
  assert.equal(
    kindOf(8_189, { state: 'active' }),
    'ask',
    'b is of an earlier release, and its volume is older',
  );
  assert.equal(kindOf(8_189, { primary: null, flushed: {} }), 'ask', 'any of them may have been the writer');
});

test('after `writers: all`, any lost volume may have had the last write', () => {
  const kindOf = (lease: Partial<DatabaseLease>, runs = false): string =>
    next([standing('a', 7, { runs }), standing('b', null), standing('c', 7)], {
      flushed: { b: `${CLUSTER}:3` },
      ...lease,
    }).kind;
  assert.equal(kindOf({ writers: 'one', flushed: {} }), 'begin');
  assert.equal(kindOf({ writers: 'all', flushed: {} }), 'begin', 'b has never accepted writes');
  assert.equal(kindOf({ writers: 'all' }), 'ask');
  assert.equal(kindOf({ writers: 'closing' }), 'ask');
  assert.equal(kindOf({ writers: 'all' }, true), 'begin');
  assert.equal(
    next([standing('a', 7), standing('b', 6), standing('c', 7)], { writers: 'all' }).kind,
    'begin',
  );
});

test('another writer may have lagged behind the lease, but not behind its own last position', () => {
  const kindOf = (seqno: number, flushed: DatabaseLease['flushed']): string =>
    next([standing('a', 7), standing('b', seqno), standing('c', 7)], { writers: 'all', flushed }).kind;
  assert.equal(kindOf(3, {}), 'begin');
  assert.equal(kindOf(3, { b: `${CLUSTER}:3` }), 'begin');
  assert.equal(kindOf(2, { b: `${CLUSTER}:3` }), 'ask');
  assert.equal(kindOf(2, { b: `${ANOTHER}:3` }), 'begin');
});

test('no server bootstraps while another may have later writes, or when writes are missing', () => {
  assert.equal(next([standing('a', 9), standing('b', 8), standing('c', undefined)]).kind, 'ask');
  const behind = next([standing('a', 4), standing('b', 3), standing('c', null)]);
  assert.match(behind.kind === 'ask' ? behind.why : '', /writes are missing: .*:5/);
  const other = standing('a', 0, { position: { uuid: ANOTHER, seqno: 900 } });
  assert.deepEqual(next([other, standing('b', 6), standing('c', 5)], { primary: 'c' }), {
    kind: 'wait',
    for: 'b',
  });
});

test('the operator may choose a server only while it is unknown which one has every write', () => {
  const all = [standing('b', 4), standing('a', 3), standing('c', undefined)];
  assert.deepEqual(next(all, { primary: null, wanted: 'b' }), { kind: 'new-cluster' });
  assert.equal(next(all, { primary: 'a', wanted: 'b' }).kind, 'ask');
});

test('a running server continues without those that have stopped, if it has every write', () => {
  const alone = standing('b', 9, { runs: true });
  assert.deepEqual(next([alone, standing('a', 9), standing('c', 7)]), { kind: 'begin' });
  assert.deepEqual(next([alone, standing('a', 10), standing('c', 7)]), { kind: 'wait', for: 'a' });
  assert.equal(next([standing('a', 10), alone, standing('c', 7)]).kind, 'wait', 'it has not ended yet');
});

test('after all servers have stopped, exactly one bootstraps, and it is the most advanced', async () => {
  const seqno = fc.integer({ min: 5, max: 8 });
  await fc.assert(
    fc.property(seqno, seqno, seqno, fc.constantFrom(null, ...ORDER), (a, b, c, primary) => {
      const all = [standing('a', a), standing('b', b), standing('c', c)];
      const begin = all.filter(
        (self) => next([self, ...all.filter((one) => one !== self)], { primary }).kind === 'begin',
      );
      assert.equal(begin.length, 1);
      assert.equal(begin[0]?.position?.seqno, Math.max(a, b, c));
    }),
  );
});
