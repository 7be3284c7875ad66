/** Compares Holdfast's lists of variables with every system variable of each supported MariaDB series. */
import assert from 'node:assert/strict';
import { mkdir, mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { nameRefusal, refusedSettings } from '@holdfast/spec/testing';
import { COMMONLY_TUNED } from './commonly-tuned.ts';
import { ALL_SERIES, InstalledMariadb } from '@holdfast/testing/installed-mariadb';
import { withTemporaryServer } from '../src/programs/temporary-server.ts';
import { checkSettings } from '../src/settings/check-settings.ts';
import { needsRestart } from '../src/settings/restart-settings.ts';
import { setVariables } from '../src/settings/set-variables.ts';

/** The variables that have a global value, and can be set in some way. */
const SETTABLE = `SELECT LOWER(VARIABLE_NAME) AS name, GLOBAL_VALUE AS value, READ_ONLY AS fixed, VARIABLE_TYPE AS type
  FROM information_schema.SYSTEM_VARIABLES
  WHERE VARIABLE_SCOPE <> 'SESSION ONLY' AND (READ_ONLY = 'NO' OR COMMAND_LINE_ARGUMENT IS NOT NULL) ORDER BY 1`;

for (const series of ALL_SERIES)
  test(`on MariaDB ${series}, every allowed variable can be set, and a dynamic one also reset`, async (t) => {
    await using installed = await InstalledMariadb.create(series);
    await using scratch = await mkdtempDisposable(join(tmpdir(), 'holdfast-catalog-'));
    const environment = { searchPath: installed.path, scratch: scratch.path };
    const server = { data: join(scratch.path, 'data'), options: '', isDisposable: true };
    await mkdir(server.data);
    const booleans = new Set<unknown>();
    const allowed = await withTemporaryServer(server, environment, t.signal, async ({ session }) => {
      const rows = (await session.rows(SETTABLE)).filter(
        ({ name }) => nameRefusal(String(name), false) === undefined,
      );
      for (const { name, type } of rows) if (type === 'BOOLEAN') booleans.add(name);
      const dynamic = rows.filter(({ name }) => !needsRestart(String(name)));
      assert.deepEqual(
        dynamic.filter(({ fixed }) => fixed === 'YES').map(({ name }) => name),
        [],
      );
      const resets = dynamic.map(({ name }) => [String(name), undefined] as const);
      assert.deepEqual([...(await setVariables((sql) => session.rows(sql), resets))], []);
      // An empty value stands for NULL, and the obsolete innodb_lru_flush_size starts outside its own range.
      return rows.flatMap(({ name, value }) =>
        value === null || value === '' || name === 'innodb_lru_flush_size'
          ? []
          : [[String(name), String(value)] as const],
      );
    });
    const check = (settings: DatabaseSettings): Promise<void> =>
      checkSettings({ settings, memory: 2 ** 27, volumeSize: 2 ** 30 }, environment, t.signal);
    await check(Object.fromEntries(allowed));
    await check({ time_zone: 'Europe/Berlin', tx_isolation: 'read-committed', performance_schema: 'true' });
    await check({
      innodb_log_buffer_size: '256M',
      innodb_io_capacity: '5000',
      thread_handling: 'pool-of-threads',
    });
    assert.deepEqual(refusedSettings({ settings: COMMONLY_TUNED }), []);
    await check(COMMONLY_TUNED);
    // A switch may need more than an empty server has only when it is turned on.
    const switches = allowed.filter(([name]) => booleans.has(name) && !needsRestart(name));
    await check(Object.fromEntries(switches.map(([name, value]) => [name, value === 'ON' ? 'OFF' : 'ON'])));
    t.diagnostic(`${allowed.length} variables, of which ${switches.length} switches were flipped`);

    const wrong: readonly (readonly [DatabaseSettings, RegExp])[] = [
      [{ time_zone: 'Europe/Bonn' }, /time_zone: Unknown or incorrect time zone/],
      [{ collation_server: 'klingon' }, /does not start with collation_server: .*klingon/],
      [{ performance_schema: 'maybe' }, /expected ON or OFF/],
      [{ performance_schema_max_digest: '100' }, /no such variable/],
      [{ slow_query_log: 'maybe' }, /slow_query_log: expected ON or OFF/],
      [{ version: '12' }, /read only/],
      [{ timestamp: '1' }, /SESSION variable/],
      [{ innodb_log_file_size: '1G' }, /at most 256M/],
      [{ sort_buffer_size: '' }, /sort_buffer_size: Incorrect argument type/],
    ];
    for (const [settings, message] of wrong)
      await assert.rejects(
        check(settings),
        (error) => error instanceof UserError && message.test(error.message),
      );
  });
