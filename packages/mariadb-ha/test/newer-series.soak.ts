/**
 * Runs the multi-server tests on newer series than Debian 12 has. The 11.4 package has only the server and its client,
 * so the tools of 11.8 clone and replay its data.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { requireProgram } from '@holdfast/base/processes';
import { programVersion } from '@holdfast/mariadb/installation';
import { passWith } from '@holdfast/testing/other-programs';
import { newerMariadb, secondMariadb } from '@holdfast/testing/second-mariadb';

const { server, tools } = await newerMariadb();
const SERIES = { '11.4': [...(await secondMariadb()), tools], '11.8': [server, tools] };
const ENCRYPTION = '../../../e2e/machine/database/encryption.soak.ts';

/** The newest series has every change of the one before it, so that one only gets the tests that start both topologies. */
const RUNS = [
  ['11.8', ['faults.soak.ts', ENCRYPTION, 'shrink-after-crash.test.ts']],
  ['11.8', ['galera.soak.ts', 'power-cut.soak.ts', 'topology-change.soak.ts']],
  ['11.4', ['topology-change.soak.ts', ENCRYPTION]],
] as const;

describe('the replication and Galera guarantees', { concurrency: 2 }, () => {
  for (const [series, files] of RUNS)
    it(`hold on MariaDB ${series}: ${files.join(', ')}`, async (t) => {
      const folders = SERIES[series];
      const version = await programVersion(requireProgram('mariadbd', folders.join(':')));
      assert.ok(version.startsWith(`${series}.`), version);
      t.diagnostic(await passWith(folders, files, { cwd: import.meta.dirname, env: {}, signal: t.signal }));
    });
});
