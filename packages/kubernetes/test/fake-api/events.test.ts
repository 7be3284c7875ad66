import assert from 'node:assert/strict';
import { test } from 'node:test';
import { writeEvent } from '../../src/platform/status/events.ts';
import type { AppObject } from '../../src/platform/observe/kinds.ts';
import { fakeApi, json } from '@holdfast/kube/testing/fake-api';

/** The API server's limit, in bytes. */
const LONGEST_NOTE = 1_024;

test('a long note is truncated by bytes, and never within a character', async (t) => {
  const api = await fakeApi(t, ({ body }, response) => json(response, JSON.parse(body), 201));
  const app = {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'App',
    metadata: { name: 'shop', namespace: 'team' },
  } as AppObject;
  for (const start of ['', 'a', 'ab', 'abc']) {
    const note = start + '😀'.repeat(400);
    await writeEvent(api.client, app, { reason: 'A', action: 'B', note, type: 'Normal' }, 'controller-1');
    const { note: sent } = JSON.parse(api.asked.at(-1)?.body ?? '') as { note: string };
    assert.ok(Buffer.byteLength(sent) <= LONGEST_NOTE && sent.length > 450);
    assert.ok(note.startsWith(sent) && sent.isWellFormed() && !sent.includes('\u{FFFD}'));
  }
});
