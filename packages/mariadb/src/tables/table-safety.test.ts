import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changeRefusal, tableWarnings, warnsOfLostRows, type TableFacts } from './table-safety.ts';

const table = (name: string, engine = 'InnoDB', hasKey = true): TableFacts => ({ name, engine, hasKey });

test('a topology change is refused for another engine, and for a missing key only on Galera', () => {
  const tables = [table('orders'), table('visits', 'InnoDB', false)];
  assert.equal(changeRefusal(tables, 'replication'), undefined);
  assert.match(changeRefusal(tables, 'galera') ?? '', /ALTER TABLE `visits` ADD PRIMARY KEY/);
  for (const engine of ['MyISAM', 'Aria', 'MEMORY', 'CSV'])
    for (const topology of ['replication', 'galera'] as const)
      assert.match(changeRefusal([table('a`b', engine)], topology) ?? '', /ALTER TABLE `a``b` ENGINE=InnoDB/);
});

test('a replica warns only about rows that no other server may have', () => {
  const tables = [table('visits', 'InnoDB', false), table('orders', 'MyISAM')];
  const lost = (topology: 'replication' | 'galera', isPrimary: boolean): boolean[] =>
    tableWarnings(tables, { topology, isPrimary }).map(warnsOfLostRows);
  assert.deepEqual(lost('replication', true), [false, false]);
  assert.deepEqual(lost('replication', false), []);
  assert.deepEqual(lost('galera', true), [true, false]);
  assert.deepEqual(lost('galera', false), [true]);
});

test('a long list of warnings is truncated, and those about lost rows are kept', () => {
  const keyless = Array.from({ length: 30 }, (_, n) => table(`t${n}`, 'InnoDB', false));
  const warnings = tableWarnings([...keyless, table('z', 'Aria')], { topology: 'galera', isPrimary: true });
  assert.match(warnings[0] ?? '', /`z`/);
  assert.match(warnings.at(-1) ?? '', /^and 21 more/);
});
