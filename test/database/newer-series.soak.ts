/**
 * Runs the multi-server tests on newer series than Debian 12 has. The 11.4 package has only the server and its client,
 * so the tools of 11.8 clone and replay its data.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { programVersion } from '../../src/database/server/server-version.ts';
import { requireProgram } from '../../src/base/programs.ts';
import { passWith } from '../support/other-programs.ts';
import { newerMariadb, secondMariadb } from '../support/second-mariadb.ts';

const FILES = [
  'faults.soak.ts',
  'galera.soak.ts',
  'power-cut.soak.ts',
  'encryption.test.ts',
  'topology-change.soak.ts',
  'shrink-after-crash.test.ts',
];

const { server, tools } = await newerMariadb();
const SERIES = { '11.4': [...(await secondMariadb()), tools], '11.8': [server, tools] };

describe('the replication and Galera guarantees', { concurrency: true }, () => {
  for (const [series, folders] of Object.entries(SERIES))
    it(`hold on MariaDB ${series}`, async (t) => {
      const version = await programVersion(requireProgram('mariadbd', folders.join(':')));
      assert.ok(version.startsWith(`${series}.`), version);
      t.diagnostic(await passWith(folders, FILES, { cwd: import.meta.dirname, env: {}, signal: t.signal }));
    });
});
