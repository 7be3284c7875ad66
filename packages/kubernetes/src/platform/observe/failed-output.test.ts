import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { KubeClient } from '@holdfast/kube';
import { JOB_LABEL } from '../jobs/observe-jobs.ts';
import { FailedOutput } from './failed-output.ts';
import type { Pod } from './kinds.ts';

const DETAILS = Array.from({ length: 80 }, (_, at) => `detail ${at}`).join('\n');
const LOG = { status: 200, body: Buffer.from(`no such column\n${DETAILS}`) };
const state = { terminated: { exitCode: 3, message: DETAILS } };
const POD: Pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'migrate-a', namespace: 'shop', labels: { [JOB_LABEL]: 'migrate' } },
  spec: {},
  status: { containerStatuses: [{ name: 'migrate', ready: false, restartCount: 0, state }] },
};

async function shown(output: FailedOutput, raw: () => Promise<unknown>): Promise<string> {
  const [pod] = await output.completed({ raw } as unknown as KubeClient, [POD]);
  return pod?.status?.containerStatuses?.[0]?.state?.terminated?.message ?? '';
}

test('a cut message gets the first lines of the log, which is read once', async (t) => {
  const output = new FailedOutput(60_000);
  const raw = t.mock.fn(() => Promise.resolve(LOG));
  assert.match(await shown(output, raw), /^no such column[^]*detail 79$/);
  assert.match(await shown(output, raw), /^no such column/);
  assert.equal(raw.mock.callCount(), 1);
});

test('a slow log holds up no reconciliation, and is shown once it has arrived', async () => {
  const output = new FailedOutput(0);
  const log = Promise.withResolvers();
  assert.match(await shown(output, () => log.promise), /^detail 0[^]*detail 79$/);
  log.resolve(LOG);
  await setImmediate();
  assert.match(await shown(output, () => log.promise), /^no such column/);
});

test('a log that cannot be read leaves the last lines', async () => {
  assert.match(await shown(new FailedOutput(), () => Promise.reject(new Error('reset'))), /detail 79$/);
});
