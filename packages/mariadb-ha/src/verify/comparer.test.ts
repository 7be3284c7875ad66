import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '@holdfast/base';
import { VirtualTime } from '@holdfast/testing/virtual-time';
import { NO_LEASE, type DatabaseLease } from '../cluster/lease.ts';
import { Comparer, type ComparerDependencies } from './comparer.ts';
import { unverifiedFiles, type Lineage } from './lineage.ts';
import type { Question } from './questions.ts';

/**
 * Compares new tables for a switchover, and then all of them, with a replica that takes 10 ms to answer.
 * @returns how often the primary has looked at a table or a mark, or has stored one
 */
async function effortWith(count: number): Promise<number> {
  using time = new VirtualTime();
  let effort = 0;
  const counted = <Value extends object>(value: Value): Value =>
    new Proxy(value, {
      get: (target, key) => {
        effort += 1;
        return Reflect.get(target, key);
      },
    });
  const files = Array.from({ length: count }, (_, n) => `shop/t${n}`).toSorted();
  const marksOf = (server: string): Record<string, string> =>
    Object.fromEntries(files.map((file) => [file, `${server} ${file}`]));
  const stored = new Map<string, Lineage>();
  const compared: string[] = [];
  const ask = (server: string) => async (question: Question) => {
    if (server === 'b') await sleep(10);
    if (question.ask === 'survey') return { marks: counted(marksOf(server)), lineage: {} };
    if (question.ask === 'table') return { definition: 'same', mark: `${server} ${question.table.file}` };
    if (question.ask === 'rows' && server === 'b') compared.push(question.table.file);
    if (question.ask === 'remember') {
      stored.set(server, question.lineage);
      effort += Object.keys(question.lineage).length;
    }
    return question.ask === 'definitions' ? [] : { rows: 0, sum: '0' };
  };
  const session = { rows: async () => [{ busy: 0 }] };
  const keeper = {
    lease: { ...NO_LEASE, primary: 'a', wanted: 'b' } as DatabaseLease,
    change: async (change: object) => (keeper.lease = { ...keeper.lease, ...change }),
    nextChange: (ms: number) => sleep(ms),
    relax: (ms: number) => ms,
    stretch: (ms: number) => ms,
  };
  const own = {
    session,
    ask: ask('a'),
    marks: { all: async () => counted(marksOf('a')), of: async (file: string) => `a ${file}` },
    tables: async () => files.map((file) => counted({ schema: 'shop', name: file, engine: 'InnoDB', file })),
    lineage: async () => ({}),
    describe: async () => ({ key: [] }),
    position: async () => '',
    reach: async () => undefined,
  };
  const comparer = new Comparer(keeper.lease, {
    own,
    ask,
    keeper,
    probe: session,
    self: 'a',
    database: 'shop',
    topology: 'replication',
    others: () => ['b'],
    stateOf: async () => ({ life: '1', role: 'replica', applies: true }),
    fingerprint: async () => '',
    isPrimary: () => true,
    isOver: () => false,
    clock: () => time.now,
    log: () => undefined,
  } as unknown as ComparerDependencies);
  let storedAtSwitchover: Lineage | undefined;
  time.after(0, () => comparer.run(new AbortController().signal));
  time.after(0, async () => {
    while ((await comparer.agreement('b')).kind !== 'agrees') await sleep(5);
    storedAtSwitchover = stored.get('b') ?? {};
  });
  await time.until(() => keeper.lease.comparison?.comparedAt !== undefined || time.now > 1e3 * count);
  assert.deepEqual(unverifiedFiles(storedAtSwitchover ?? {}, marksOf('a'), marksOf('b')), []);
  assert.deepEqual(compared, [...files, ...files]);
  return effort;
}

test('ten times the tables take about ten times the effort to compare, and a switchover waits until the results are stored', async () => {
  const usual = await effortWith(200);
  const large = await effortWith(2_000);
  assert.ok(large < 12 * usual, `${large} against ${usual}`);
});
