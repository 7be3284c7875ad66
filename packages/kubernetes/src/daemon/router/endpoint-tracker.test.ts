import assert from 'node:assert/strict';
import { test } from 'node:test';
import { equallyWeighted } from '@holdfast/router/tables';
import { steadyTable } from '@holdfast/router/testing';
import { EndpointTracker, VANISHED_GRACE_MS, type HaproxyFacts } from './endpoint-tracker.ts';
import { serverId } from './router-steps.ts';
import type { Endpoint, TrackedView, RouterView } from './router-view.ts';

const structure = {
  generation: 'g',
  routes: [],
  backends: [
    {
      service: 'login',
      readyPath: '/',
      stateful: { key: { kind: 'header' as const, name: 'x-user' }, idleMs: 1 },
    },
  ],
};
const FOR_EVER = 1_000_000;

function pod(name: string, about: Partial<Endpoint> = {}): Endpoint {
  const conditions = { ready: true, serving: true, terminating: false };
  return { name, uid: `uid-${name}`, host: `host-of-${name}`, port: 8080, ...conditions, ...about };
}

const ending = { ready: false, terminating: true };

function seen(endpoints: readonly Endpoint[], owners: readonly string[] = []): RouterView {
  const tables = new Map([['login', steadyTable(undefined, 'login', equallyWeighted(owners))]]);
  return { structure, tables, endpoints: new Map([['login', endpoints]]), peers: [] };
}

/** An HAProxy without servers. */
const held: HaproxyFacts = { backends: {}, released: new Set() };

/** Returns an HAProxy in which these pods' servers are all down. */
function down(...pods: readonly Endpoint[]): HaproxyFacts {
  const about = {
    up: false,
    admin: 'ready',
    currentSessions: 0,
    allSessions: 0,
    successes: 0,
    weight: 1,
    configuredWeight: 1,
  } as const;
  const servers = pods.map(({ name, uid, host, port }) => {
    return { name, id: serverId(uid), address: host, port, ...about };
  });
  return { backends: { login: { epoch: 1, servers } }, released: new Set() };
}

const names = ({ endpoints }: TrackedView): string[] =>
  (endpoints.get('login') ?? []).map(({ name }) => name).toSorted();

const isFreed = ({ freed }: TrackedView, { uid }: Endpoint): boolean =>
  freed.get('login')?.has(serverId(uid)) === true;

test('an endpoint that disappears keeps its server for a while, unless it was terminating', () => {
  const memory = new EndpointTracker();
  const a = pod('a');
  const b = pod('b', ending);
  memory.recall(seen([a, b]), held, 0);
  const kept = memory.recall(seen([]), held, 10);
  assert.deepEqual([names(kept), isFreed(kept, a), isFreed(kept, b)], [['a'], false, true]);
  assert.equal(kept.isUnsettled, true);
  assert.deepEqual(names(memory.recall(seen([]), held, 9 + VANISHED_GRACE_MS)), ['a']);
  const gone = memory.recall(seen([]), held, 10 + VANISHED_GRACE_MS);
  assert.deepEqual([names(gone), isFreed(gone, a), gone.isUnsettled], [[], true, false]);
  assert.equal(isFreed(memory.recall(seen([]), held, FOR_EVER), a), false, 'it is forgotten in the end');
});

test('an endpoint that comes back starts fresh', () => {
  const memory = new EndpointTracker();
  const a = pod('a');
  memory.recall(seen([a]), held, 0);
  memory.recall(seen([]), held, 1);
  assert.equal(memory.recall(seen([a]), held, 2).isUnsettled, false);
  memory.recall(seen([]), held, FOR_EVER);
  assert.deepEqual(names(memory.recall(seen([]), held, FOR_EVER + VANISHED_GRACE_MS - 1)), ['a']);
});

test('another pod with the same name or address proves that a missing one is gone', () => {
  for (const next of [pod('a', { uid: 'another' }), pod('c', { host: 'host-of-a' })]) {
    const memory = new EndpointTracker();
    memory.recall(seen([pod('a')]), held, 0);
    const after = memory.recall(seen([next]), held, 1);
    assert.deepEqual([names(after), isFreed(after, pod('a'))], [[next.name], true]);
  }
});

test('an endpoint that has disappeared and is down is given up, unless the table includes it', () => {
  const a = pod('a');
  const after = (owners: readonly string[]): string[] => {
    const memory = new EndpointTracker();
    memory.recall(seen([a], owners), held, 0);
    return names(memory.recall(seen([], owners), down(a), 1));
  };
  assert.deepEqual([after(['a']), after(['b'])], [['a'], []]);
});

test('an endpoint that is terminating, unready and down is given up for good', () => {
  const memory = new EndpointTracker();
  const a = pod('a', { ...ending, serving: false });
  assert.deepEqual(names(memory.recall(seen([pod('a', ending)]), down(a), 0)), ['a'], 'it drains');
  assert.deepEqual(names(memory.recall(seen([a]), held, 1)), ['a'], 'it may answer');
  assert.deepEqual(names(memory.recall(seen([pod('a', { serving: false })]), down(a), 2)), ['a']);
  const after = memory.recall(seen([a]), down(a), 3);
  assert.deepEqual([names(after), isFreed(after, a)], [[], true]);
  const later = memory.recall(seen([pod('a', ending)]), held, FOR_EVER);
  assert.deepEqual([names(later), isFreed(later, a)], [[], true]);
});

test('a released instance stays out while it is terminating', () => {
  const memory = new EndpointTracker();
  const a = pod('a', ending);
  memory.recall(seen([a, pod('b')]), held, 0);
  memory.release('login', 'a', 1);
  for (const now of [2, FOR_EVER]) {
    const after = memory.recall(seen([a, pod('b')]), held, now);
    assert.deepEqual([names(after), isFreed(after, a)], [['b'], true]);
  }
});

test('an instance released before it is seen terminating stays out, but comes back if it never terminates', () => {
  for (const [later, expected] of [
    [pod('a', ending), []],
    [pod('a'), ['a']],
  ] as const) {
    const memory = new EndpointTracker();
    memory.recall(seen([pod('a')]), held, 0);
    memory.release('login', 'a', 1);
    assert.deepEqual(names(memory.recall(seen([later]), held, 2)), []);
    assert.deepEqual(names(memory.recall(seen([later]), held, FOR_EVER)), expected);
  }
});

test('a released instance keeps its users while the table includes it, whichever router released it', () => {
  for (const isEnding of [true, false])
    for (const facts of [held, letGo(pod('a'))]) {
      const memory = new EndpointTracker();
      const endpoints = [pod('a', isEnding ? ending : {}), pod('b')];
      memory.recall(seen(endpoints, ['a', 'b']), held, 0);
      if (facts === held) memory.release('login', 'a', 1);
      const before = memory.recall(seen(endpoints, ['a', 'b']), facts, 2);
      assert.deepEqual([names(before), isFreed(before, pod('a'))], [['a', 'b'], false]);
      assert.deepEqual([...before.released], [], 'nobody else is told');
      assert.equal(memory.hasReleased('login', 'a', 2), false);
      const after = memory.recall(seen(endpoints, ['b']), facts, 3);
      assert.deepEqual([names(after), isFreed(after, pod('a'))], [['b'], true]);
      assert.equal(memory.hasReleased('login', 'a', 3), true);
    }
});

test('a released instance that is down is given up even if the table includes it', () => {
  const memory = new EndpointTracker();
  const a = pod('a', { ...ending, serving: false });
  memory.recall(seen([a], ['a']), held, 0);
  memory.release('login', 'a', 1);
  assert.deepEqual(names(memory.recall(seen([a], ['a']), down(a), 2)), []);
});

test('releasing an unknown instance has no effect', () => {
  const memory = new EndpointTracker();
  memory.release('login', 'a', 0);
  assert.deepEqual(names(memory.recall(seen([pod('a')]), held, 1)), ['a']);
});

const letGo = (...pods: readonly Endpoint[]): HaproxyFacts => ({
  backends: {},
  released: new Set(pods.map(({ uid }) => serverId(uid))),
});

test('an instance that a peer has released is given up here too', () => {
  const memory = new EndpointTracker();
  const a = pod('a', ending);
  const b = pod('b', ending);
  assert.deepEqual(names(memory.recall(seen([a, b]), held, 0)), ['a', 'b']);
  const after = memory.recall(seen([a, b]), letGo(a), 1);
  assert.deepEqual([names(after), isFreed(after, a)], [['b'], true]);
  assert.deepEqual(names(memory.recall(seen([a, b]), held, FOR_EVER)), ['b'], 'for good');
});

test('an instance that a peer released but that never terminates comes back after a while, even if the release is repeated', () => {
  const memory = new EndpointTracker();
  const a = pod('a');
  assert.deepEqual(names(memory.recall(seen([a]), letGo(a), 0)), []);
  assert.deepEqual(names(memory.recall(seen([a]), letGo(a), 9_999)), []);
  assert.deepEqual(names(memory.recall(seen([a]), letGo(a), 10_001)), ['a']);
  assert.deepEqual(names(memory.recall(seen([a]), letGo(a), 10_002)), ['a']);
  assert.deepEqual(names(memory.recall(seen([pod('a', ending)]), letGo(a), 10_003)), []);
});

test('only local releases are announced to the peers', () => {
  const memory = new EndpointTracker();
  const a = pod('a', ending);
  const b = pod('b', ending);
  memory.recall(seen([a, b]), held, 0);
  memory.release('login', 'a', 1);
  assert.deepEqual([...memory.recall(seen([a, b]), letGo(b), 2).released], [serverId(a.uid)]);
});

test('a release is confirmed before HAProxy has started, for as long as it lasts', () => {
  const memory = new EndpointTracker();
  memory.release('login', 'a', 0);
  assert.equal(memory.hasReleased('login', 'a', 0), false, 'it is not known yet');
  memory.recall(seen([pod('a'), pod('b')]), held, 1);
  memory.release('login', 'a', 2);
  assert.equal(memory.hasReleased('login', 'a', 3), true);
  assert.equal(memory.hasReleased('login', 'b', 3), false);
  assert.equal(memory.hasReleased('login', 'a', FOR_EVER), false, 'it has not ended');
});

test('the users of a version that has failed leave it as soon as the table names another owner', () => {
  const old = pod('old');
  const bad = pod('bad');
  const backends = structure.backends.map((one) => ({
    ...one,
    split: { balanced: ['old'], rejected: ['bad'] },
  }));
  const tracker = new EndpointTracker();
  const recall = (owners: string[]) =>
    tracker.recall({ ...seen([old, bad], owners), structure: { ...structure, backends } }, held, 0);
  assert.equal(isFreed(recall(['old', 'bad']), bad), false);
  assert.deepEqual([isFreed(recall(['old']), bad), names(recall(['old']))], [true, ['old']]);
});
