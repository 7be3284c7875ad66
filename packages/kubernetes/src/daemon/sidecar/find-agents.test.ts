import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isLookupDue, keepSeeding } from './find-agents.ts';

test('agents are looked up often while a connection waits, less often without a primary, and otherwise rarely', () => {
  const dueAt = (isIncomplete: boolean, isAwaited: boolean): number | undefined =>
    [0, 200, 1_000, 60_000].find((age) => isLookupDue({ isIncomplete, isAwaited }, age));
  assert.deepEqual([dueAt(true, true), dueAt(true, false), dueAt(false, false)], [200, 1_000, 60_000]);
});

test('a lookup that fails keeps its last addresses and is logged once, and one that hangs delays no other', async () => {
  const seeds = [] as string[];
  const logged = [] as string[];
  const end = new AbortController();
  let now = 0;
  let listings = 0;
  let requests = 0;
  const lookups = [
    async () => (listings++ === 0 ? ['10.0.0.1'] : Promise.reject(new Error('no DNS'))),
    () => new Promise<string[]>(() => undefined),
    () => Promise.resolve([requests++ < 2 ? '10.0.0.1' : '10.0.0.2']),
  ];
  const seed = (hosts: readonly string[]): void => {
    seeds.push(hosts.join());
    if (hosts.length === 2) end.abort();
  };
  const need = () => ({ isIncomplete: true, isAwaited: true });
  await keepSeeding(
    { lookups, seed, need, clock: () => (now += 1_000), log: (text) => void logged.push(text) },
    end.signal,
  );
  assert.deepEqual([...new Set(seeds)], ['10.0.0.1', '10.0.0.1,10.0.0.2']);
  assert.deepEqual(logged, ["can't look up the database's agents: no DNS"]);
});
