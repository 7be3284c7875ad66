import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { settingNumber } from '@holdfast/mariadb/options';
import type { ManagedDatabase } from './model.ts';
import { appFromData, parseApp } from './parse.ts';

const parsed = (database: string): ManagedDatabase =>
  parseApp(`name: shop\nservices: { web: { run: web } }\ndatabase: ${database}\n`, 'holdfast.yaml')
    .database as ManagedDatabase;
const withSettings = (settings: object, topology = 'single'): unknown =>
  appFromData({ name: 'shop', services: { web: { run: 'web' } }, database: { topology, settings } });

test('names are canonical and sorted, and numbers and booleans need no quotes', () => {
  const { settings = {} } = parsed(
    '{ topology: single, settings: { Max-Connections: 1000, slow_query_log: true, long_query_time: 0.5, transaction-isolation: READ-COMMITTED } }',
  );
  assert.deepEqual(Object.entries(settings), [
    ['long_query_time', '0.5'],
    ['max_connections', '1000'],
    ['slow_query_log', 'ON'],
    ['tx_isolation', 'READ-COMMITTED'],
  ]);
});

test('an empty map gives the same model as no settings', () => {
  assert.deepEqual(parsed('{ topology: single, settings: {} }'), parsed('{ topology: single }'));
});

test('a refused setting is reported at its place, with the reason', () => {
  assert.throws(
    () => parsed('{ topology: single, settings: { sync_binlog: 0 } }'),
    /holdfast\.yaml:3:43.*database\.settings\.sync_binlog: remove it: .*acknowledged write/s,
  );
  assert.throws(() => withSettings({ innodb_buffer_pool_size: '1G' }), /set database\.memory instead/);
  assert.throws(
    () => withSettings({ wait_timeout: 99, 'WAIT-TIMEOUT': 99 }),
    /same variable as wait_timeout/,
  );
});

const REFUSED =
  `innodb_flush_log_at_trx_commit innodb_doublewrite sync_binlog log_bin binlog_format read_only server_id
  gtid_strict_mode rpl_semi_sync_master_timeout event_scheduler wsrep_sync_wait wsrep_auto_increment_control
  wsrep_retry_autocommit wsrep_provider_options skip_grant_tables init_file plugin_load_add datadir general_log_file
  secure_file_priv lower_case_table_names innodb_page_size autocommit sql_log_bin`.split(/\s+/);

test('no case, dash or prefix gets a refused variable through, on any topology', async () => {
  const prefixes = fc.array(
    fc.constantFrom('loose_', 'skip_', 'maximum_', 'enable_', 'disable_', 'autoset_'),
    {
      maxLength: 2,
    },
  );
  const spelling = fc
    .tuple(prefixes, fc.constantFrom(...REFUSED), fc.iterator(fc.boolean(), { minLength: Infinity }))
    .map(([before, name, coins]) =>
      [...before, name]
        .join('')
        .replaceAll(/./g, (c) => (coins.next().value ? c : c.toUpperCase().replace('_', '-'))),
    );
  await fc.assert(
    fc.property(spelling, fc.constantFrom('single', 'replication', 'galera'), (name, topology) => {
      assert.throws(() => withSettings({ [name]: '1' }, topology), /remove it: /);
    }),
    { numRuns: 500 },
  );
});

test('the auto-increment variables are refused on Galera only', () => {
  assert.throws(() => withSettings({ auto_increment_offset: 2 }, 'galera'), /Galera depends on it/);
  assert.doesNotThrow(() => withSettings({ auto_increment_offset: 2 }, 'replication'));
});

test('a value that would break Holdfast, or is no single line, is refused', () => {
  const cases: readonly (readonly [object, RegExp])[] = [
    [{ max_allowed_packet: '1M' }, /at least 16M/],
    [{ max_connections: 'many' }, /a number such as 20/],
    [{ sql_mode: 'ansi,no_backslash_escapes' }, /other than NO_BACKSLASH_ESCAPES/],
    [{ sql_mode: 1_048_576 }, /names of modes/],
    [{ ft_boolean_syntax: 'a\nskip-grant-tables' }, /one line/],
    [{ myisam_max_sort_file_size: 2 ** 63 }, /in quotes/],
    [{ sql_mode: ['ANSI'] }, /found a list/],
    [{ sql_mode: null }, /found nothing/],
    [{ 'a = 1\nb': 1 }, /this name cannot be used/],
  ];
  for (const [settings, message] of cases) assert.throws(() => withSettings(settings), message);
});

test('an external database has neither settings nor an image', () => {
  for (const key of ['settings: { max_connections: 100 }', 'image: mariadb'])
    assert.throws(() => parsed(`{ topology: external, url: { from: URL }, ${key} }`), /does not manage/);
});

test('a size is a power of 1024, exact to 64 bits', async () => {
  await fc.assert(
    fc.property(fc.bigInt(0n, 2n ** 64n), fc.nat(3), fc.constantFrom('', 'i'), (number, unit, i) => {
      assert.equal(settingNumber(`${number}${'KmGt'[unit]}${i}`), String(number << BigInt(10 * unit + 10)));
      assert.equal(settingNumber(String(number)), String(number));
    }),
  );
  for (const text of ['', 'M', '64MB', '1.5G', '1 OR 1', '1\n']) assert.equal(settingNumber(text), undefined);
});
