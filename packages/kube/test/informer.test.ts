import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '@holdfast/router/testing/haproxy';
import { refuse, type FakeApi } from './fake-api.ts';
import { WatchedConfigMaps, watching } from './watched-configmaps.ts';

function lists(api: FakeApi): number {
  return api.asked.filter(({ query }) => query.get('watch') !== 'true').length;
}

function watchVersions(api: FakeApi): (string | null)[] {
  const watches = api.asked.filter(({ query }) => query.get('watch') === 'true');
  return watches.map(({ query }) => query.get('resourceVersion'));
}

function clusterWith(...names: string[]): WatchedConfigMaps {
  const cluster = new WatchedConfigMaps();
  for (const name of names) cluster.put(name);
  return cluster;
}

test('after the sync it has all objects, and every listener has been notified', async (t) => {
  const { cluster, informer } = await watching(t, clusterWith('a', 'b'));
  assert.equal(informer.hasSynced, false);
  await informer.synced;
  assert.deepEqual(cluster.reported, ['a', 'b']);
  assert.equal(informer.hasSynced, true);
  assert.equal(informer.get('shop/a')?.kind, 'ConfigMap');
  assert.equal(informer.all().length, 2);
});

test('it follows changes', async (t) => {
  const { cluster, informer } = await watching(t, clusterWith('a'));
  await eventually('a watch', () => cluster.watches.size === 1);
  cluster.put('b');
  cluster.put('a');
  cluster.remove('b');
  await eventually('all is told', () => cluster.reported.length === 4);
  assert.deepEqual(cluster.reported, ['a', 'b', 'a', '-b']);
  assert.equal(informer.get('shop/b'), undefined);
  assert.deepEqual(cluster.errors, []);
});

for (const how of ['end', 'destroy'] as const) {
  test(`after a watch came to its ${how} it resumes from the last version, without a list`, async (t) => {
    const { cluster, api } = await watching(t, clusterWith('a'));
    await eventually('a watch', () => cluster.watches.size === 1);
    cluster.put('b');
    cluster.bookmark();
    await eventually('b is told', () => cluster.reported.includes('b'));
    cluster.endWatches(how);
    cluster.put('c');
    await eventually('c is told', () => cluster.reported.includes('c'));
    assert.deepEqual(cluster.reported, ['a', 'b', 'c']);
    assert.equal(lists(api), 1);
    assert.deepEqual(watchVersions(api), ['11', '12']);
  });
}

test('a throttled watch resumes where it was, however often, without a list', async (t) => {
  const { cluster, api } = await watching(t, clusterWith('a'));
  await eventually('a watch', () => cluster.watches.size === 1);
  let busy = 7;
  cluster.interfere = (asked, response) => {
    if (asked.query.get('watch') !== 'true' || busy === 0) return false;
    busy -= 1;
    refuse(response, 429, 'TooManyRequests', { 'retry-after': '0' });
    return true;
  };
  cluster.endWatches('end');
  cluster.put('b');
  await eventually('b is told', () => cluster.reported.includes('b'));
  assert.deepEqual([busy, lists(api)], [0, 1]);
  assert.deepEqual([...new Set(watchVersions(api))], ['11']);
});

test('a bookmark advances the version from which the next watch resumes', async (t) => {
  const { cluster, api, informer } = await watching(t, clusterWith('a'));
  await eventually('a watch', () => cluster.watches.size === 1);
  cluster.removeSilently('elsewhere');
  cluster.bookmark();
  cluster.endWatches('end');
  await eventually('another watch', () => cluster.watches.size === 1);
  assert.deepEqual(watchVersions(api), ['11', '12']);
  assert.equal(informer.all().length, 1);
});

test('when its version has expired it lists again, and notifies listeners of what it missed', async (t) => {
  const { cluster, api } = await watching(t, clusterWith('a', 'b'));
  await eventually('a watch', () => cluster.watches.size === 1);
  cluster.interfere = (asked, response) => {
    if (cluster.watches.size > 0 || asked.query.get('watch') !== 'true') return false;
    cluster.removeSilently('a');
    cluster.put('c');
    cluster.forget();
    cluster.interfere = () => false;
    return cluster.interfere(asked, response);
  };
  cluster.endWatches('destroy');
  await eventually('c is told', () => cluster.reported.includes('c'));
  assert.deepEqual(cluster.reported, ['a', 'b', '-a', 'c']);
  assert.equal(lists(api), 2);
});

test('a 410 in the middle of a watch, and one instead of it, lead to a list', async (t) => {
  const { cluster, api } = await watching(t, clusterWith('a'));
  await eventually('a watch', () => cluster.watches.size === 1);
  const object = { kind: 'Status', code: 410, reason: 'Expired' };
  cluster.send(`${JSON.stringify({ type: 'ERROR', object })}\n`);
  await eventually('a second list', () => lists(api) === 2);
  let refusals = 1;
  cluster.interfere = (asked, response) => {
    if (asked.query.get('watch') !== 'true' || refusals-- <= 0) return false;
    refuse(response, 410, 'Gone');
    return true;
  };
  cluster.endWatches('destroy');
  await eventually('a third list', () => lists(api) === 3);
  cluster.put('b');
  await eventually('b is told', () => cluster.reported.includes('b'));
  assert.deepEqual(cluster.reported, ['a', 'b']);
});

test('a chunked event is one event, and a truncated one is delivered by the next watch', async (t) => {
  const { cluster } = await watching(t, clusterWith('a'));
  await eventually('a watch', () => cluster.watches.size === 1);
  const metadata = { namespace: 'shop', name: 'ü', resourceVersion: '12' };
  const line = JSON.stringify({ type: 'ADDED', object: { metadata } });
  for (const piece of [line.slice(0, 20), line.slice(20), '\n{"type":"MODI']) cluster.send(piece);
  await eventually('ü is told', () => cluster.reported.includes('ü'));
  cluster.endWatches('destroy');
  cluster.put('b');
  cluster.put('b');
  await eventually('b is told', () => cluster.reported.includes('b'));
  assert.deepEqual(cluster.reported.slice(0, 3), ['a', 'ü', 'b']);
});

for (const garbage of [
  'not json\n',
  '{"type":"ADDED"}\n',
  '{"type":"NEWS","object":{"metadata":{}}}\n',
  '[]\n',
]) {
  test(`garbage in a watch is reported and leads to a list: ${garbage.trim()}`, async (t) => {
    const { cluster, api } = await watching(t, clusterWith('a'));
    await eventually('a watch', () => cluster.watches.size === 1);
    cluster.send(garbage);
    await eventually('a second list', () => lists(api) === 2);
    assert.match(cluster.errors[0] ?? '', /Cannot watch configmaps/);
    assert.deepEqual(cluster.reported, ['a']);
  });
}

test('a watch that is idle for too long is replaced', async (t) => {
  const { cluster, api } = await watching(t, clusterWith('a'), { silence: 50 });
  await eventually('a third watch', () => watchVersions(api).length >= 3);
  assert.match(cluster.errors[0] ?? '', /silent for 0.05 s/);
  assert.equal(lists(api), 1);
  cluster.put('b');
  await eventually('b is told', () => cluster.reported.includes('b'));
});

test('it resyncs periodically, in case an event was lost', async (t) => {
  const { cluster, api } = await watching(t, clusterWith('a', 'b'), { resync: 0 });
  await eventually('a watch', () => cluster.watches.size === 1);
  cluster.removeSilently('a');
  cluster.endWatches('end');
  await eventually('a is known to be gone', () => cluster.reported.includes('-a'));
  assert.deepEqual(cluster.reported, ['a', 'b', '-a']);
  assert.ok(lists(api) >= 2);
});

test('during an outage it keeps its objects, reports the problem, and recovers by itself', async (t) => {
  const { cluster, informer } = await watching(t, clusterWith('a'));
  await eventually('a watch', () => cluster.watches.size === 1);
  cluster.interfere = (_, response) => {
    response.destroy();
    return true;
  };
  cluster.endWatches('destroy');
  await eventually('a failure', () => cluster.errors.length > 0);
  await eventually('a few failures', () => cluster.errors.length > 3);
  assert.match(String(informer.problem), /Cannot reach/);
  assert.equal(informer.all().length, 1);
  cluster.put('b');
  cluster.interfere = () => false;
  await eventually('b is told', () => cluster.reported.includes('b'));
  assert.equal(informer.problem, undefined);
});

test('a rejected first list is retried until it succeeds', async (t) => {
  const cluster = clusterWith('a');
  cluster.interfere = (_, response) => {
    refuse(response, 403, 'Forbidden');
    return true;
  };
  const { informer } = await watching(t, cluster);
  await eventually('a few failures', () => cluster.errors.length > 2);
  assert.match(String(informer.problem), /Cannot list configmaps: .*403 Forbidden/);
  assert.equal(informer.hasSynced, false);
  cluster.interfere = () => false;
  await informer.synced;
  assert.deepEqual(cluster.reported, ['a']);
});

test('it stops with its signal, leaves nothing open, and rejects those that wait for it', async (t) => {
  const cluster = clusterWith('a');
  const { stop, ended, informer } = await watching(t, cluster);
  await eventually('a watch', () => cluster.watches.size === 1);
  stop.abort();
  await ended;
  await eventually('the watch is closed', () => cluster.watches.size === 0);
  await informer.synced;
  const never = clusterWith('a');
  never.interfere = () => true;
  const other = await watching(t, never);
  other.stop.abort(new Error('ended early'));
  await other.ended;
  await assert.rejects(other.informer.synced, /ended early/);
});

test('a server that ends every watch immediately is not polled in a hot loop', async (t) => {
  const cluster = clusterWith('a');
  cluster.interfere = (asked, response) => {
    if (asked.query.get('watch') !== 'true') return false;
    response.end();
    return true;
  };
  const { api } = await watching(t, cluster, { delays: { first: 1_000_000, most: 1_000_000 } });
  await eventually('a watch', () => watchVersions(api).length > 0);
  for (let time = 0; time < 20; time++) await api.client.raw('GET', '/version');
  assert.equal(watchVersions(api).length, 1);
});
