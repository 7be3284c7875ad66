import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RestoreEvent } from '@holdfast/engine/status';
import { recordRestore } from './record-restore.ts';

test('a restore is recorded once with its outcome, which a failure to record it does not change', async () => {
  const events: string[] = [];
  const record = ({ kind, text }: RestoreEvent): Promise<void> => {
    events.push(`${kind}: ${text}`);
    return Promise.reject(new Error('forbidden'));
  };
  assert.equal(await recordRestore(Promise.resolve(7), 0, record), 7);
  await assert.rejects(recordRestore(Promise.reject(new Error('no space\ndetails')), 0, record), /no space/);
  assert.deepEqual(events, [
    'restore: restored to 1970-01-01T00:00:00Z',
    'failed-restore: the restore to 1970-01-01T00:00:00Z failed',
  ]);
});
