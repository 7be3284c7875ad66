/** Cuts a migrator's connection at COMMIT, where the error does not show whether it succeeded. kill.test.ts cuts it at random moments. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { OperationError } from '@holdfast/base';
import { startMariadb, testAccounts, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';
import { countingFiles, requireAppliedOnce } from './counting-set.ts';
import { seeded } from './counts.ts';
import { startCuttingProxy, type CuttingProxy } from './cutting-proxy.ts';
import { setOf, withDatabase, type TestDatabase } from './support.ts';

const random = seeded();
const set = setOf(countingFiles);

let server: TestServer;
let proxy: CuttingProxy;
before(async () => {
  server = await startMariadb();
  proxy = await startCuttingProxy(server.port);
});
after(async () => {
  await proxy[Symbol.asyncDispose]();
  await server.close();
});

/**
 * Runs the migrations through the proxy.
 * @returns whether the run was cut off
 */
async function cutRun({ run }: TestDatabase): Promise<boolean> {
  try {
    await run(set, { url: proxy.through(server.urlOf(testAccounts.migrator)) });
    return false;
  } catch (error) {
    assert.ok(error instanceof OperationError, String(error));
    return true;
  }
}

async function requireOnce({ run, rows }: TestDatabase): Promise<void> {
  await run(set);
  await requireAppliedOnce(rows);
}

for (const moment of ['before', 'after'] as const) {
  test(`every statement is applied once although the connection is cut just ${moment} the server receives a COMMIT`, async () => {
    let seen = 0;
    for (let count = 1; count <= 40; count += 4 + Math.floor(random() * 8)) {
      await withDatabase(server, async (database) => {
        proxy.cutAt('COMMIT', count, moment);
        seen += Number(await cutRun(database));
        await requireOnce(database);
      });
    }
    assert.ok(seen > 0, 'no COMMIT was cut off');
  });
}
