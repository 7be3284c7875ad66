import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { HISTORY_SPAN } from '@holdfast/engine/status';
import { recordedEvents, recordEvent } from './recorded-events.ts';

test('recorded events are kept for as long as the history', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'events-'));
  t.after(() => rm(folder, { recursive: true }));
  const events = [1, 2].map((at) => ({ at, kind: 'restore', part: 'database', text: 'restored' }) as const);
  for (const event of events) await recordEvent(folder, event);
  assert.deepEqual(await recordedEvents(folder, 3), events);
  assert.deepEqual(await recordedEvents(folder, HISTORY_SPAN + 1), events.slice(1));
});
