import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { globalVariables, settingChanges } from './default-settings.ts';

const MIB = 1_048_576;
const ALWAYS = { max_prepared_stmt_count: '32764' };

test('only a single server gets the event scheduler, and the default memory changes nothing else', () => {
  assert.deepEqual(globalVariables({ memory: 128 * MIB, isMember: false }), {
    ...ALWAYS,
    event_scheduler: 'ON',
  });
  assert.deepEqual(globalVariables({ memory: 128 * MIB, isMember: false, startsFenced: true }), ALWAYS);
});

test("the limit of prepared statements returns to Holdfast's default when its setting is removed", () => {
  const of = (settings = {}): DatabaseSettings =>
    globalVariables({ memory: 128 * MIB, settings, isMember: true });
  const own = of({ max_prepared_stmt_count: '500' });
  assert.deepEqual(settingChanges(of(), own), [['max_prepared_stmt_count', '500']]);
  assert.deepEqual(settingChanges(own, of()), [['max_prepared_stmt_count', '32764']]);
});

test("the I/O capacity follows the memory, and yields to the file's values", () => {
  const of = (memory: number, settings = {}): object =>
    Object.fromEntries(
      Object.entries(globalVariables({ memory: memory * MIB, settings, isMember: false })).filter(([name]) =>
        name.startsWith('innodb_'),
      ),
    );
  assert.deepEqual(of(1_024), { innodb_io_capacity: '1000' });
  assert.deepEqual(of(65_536), { innodb_io_capacity: '2000', innodb_io_capacity_max: '4000' });
  assert.deepEqual(of(128, { innodb_io_capacity: '5000' }), {
    innodb_io_capacity: '5000',
    innodb_io_capacity_max: '10000',
  });
  assert.deepEqual(of(65_536, { innodb_io_capacity_max: '500' }), {
    innodb_io_capacity: '500',
    innodb_io_capacity_max: '500',
  });
});

test('a server that follows changes ends like one that started with the result, and nothing else is set', async () => {
  const settings = fc.dictionary(
    fc.constantFrom<string>('max_connections', 'wait_timeout', 'sql_mode'),
    fc.constantFrom('100', '200', ''),
  );
  const atStart = (given: object): object => ({ max_connections: '500', ...given });
  await fc.assert(
    fc.property(settings, settings, (before, after) => {
      const server = new Map(Object.entries(atStart(before)));
      for (const [name, value] of settingChanges(before, after)) {
        assert.notEqual(before[name], after[name]);
        if (value === undefined) server.delete(name);
        else server.set(name, value);
      }
      assert.deepEqual(Object.fromEntries(server), atStart(after));
    }),
  );
});
