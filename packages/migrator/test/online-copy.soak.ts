/** A server that can copy a table online does so, and a copy that would block writes is still refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { passWith } from '@holdfast/testing/other-programs';
import { newerMariadb, secondMariadb } from '@holdfast/testing/second-mariadb';

const { server, tools } = await newerMariadb();

for (const [series, folders] of [
  ['11.4', await secondMariadb()],
  ['11.8', [server, tools]],
] as const)
  test(`large tables are guarded on MariaDB ${series}`, async (t) => {
    assert.ok(
      await passWith(folders, ['large-table.test.ts'], {
        cwd: import.meta.dirname,
        env: {},
        signal: t.signal,
      }),
    );
  });
