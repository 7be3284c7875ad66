/**
 * The primary can switch over only if a replica is compared and repaired within its pod's grace period. That takes most of
 * two slow cores, so the gate runs this file with no second cluster beside it.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { comparisonStatus } from '@holdfast/mariadb-ha/status';
import { startHoldfast } from './support/holdfast.ts';
import { ReplicatedApp } from './support/replicated-app.ts';

const SERVERS = 3;

test("every server gets the primary's values after a schema change, even if the primary is evicted at once", async (t) => {
  await using resources = new AsyncDisposableStack();
  const holdfast = resources.use(await startHoldfast({ nodes: SERVERS }));
  const app = resources.use(await ReplicatedApp.start(holdfast));
  await app.become({ topology: 'replication', instances: SERVERS });
  const writers = resources.adopt(await app.writers(), (one) => one.end());
  await writers.goOn();
  await writers.outlast(t, async () => {
    const sql = (text: string): Promise<string> => app.verb('database', 'shell', '-e', text);
    const primary = await app.primary();
    await sql('CREATE TABLE tokens (id INT PRIMARY KEY); INSERT INTO tokens VALUES (1), (2)');
    const tokens = await sql('ALTER TABLE tokens ADD token CHAR(36) DEFAULT UUID(); SELECT * FROM tokens');
    await holdfast.client.remove(RESOURCE_TYPES.Pod, primary.metadata);
    await app.anotherPrimary(primary);
    await app.until('the servers are equal', async () => {
      const { state, repaired = [] } = comparisonStatus(await app.well(SERVERS)) ?? {};
      return state === 'equal' && repaired.length > 0;
    });
    assert.equal(await sql('SELECT * FROM tokens'), tokens);
    assert.match(await app.verb('database', 'verify'), /All servers have the same/);
    await app.until('the condition is true', async () =>
      (await app.conditions()).some(({ type, status }) => type === 'DatabaseConsistent' && status === 'True'),
    );
  });
});
