import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WebhookReceiver } from '../../../test/webhook-receiver.ts';
import { callUrl } from './call-url.ts';
import { testMessage } from './message.ts';

test('only a 2xx response counts, and no error has a part of the URL', async () => {
  using receiver = await WebhookReceiver.start();
  const url = new URL(receiver.urls.webhook);
  const message = testMessage('a', { app: 'shop', place: 'zürich', flags: '' }, 0);
  await callUrl(url, message);
  assert.deepEqual(receiver.messages, [message]);
  for (const status of [302, 404, 500]) {
    receiver.status = status;
    await assert.rejects(callUrl(url, message), { message: `it responded with status ${status}` });
  }
  receiver[Symbol.dispose]();
  await assert.rejects(callUrl(url), (error: Error) => {
    assert.deepEqual([error.message, error.cause], ['it could not be reached (ECONNREFUSED)', undefined]);
    return true;
  });
});

test('a 2xx response does not count if its body says that the call was dropped', async () => {
  using receiver = await WebhookReceiver.start();
  const url = new URL(receiver.urls.heartbeat);
  for (const reply of ['OK (not found)', 'not found\n', 'OK (rate limited)', '{"ok":false,"error":"a"}']) {
    receiver.reply = reply;
    await assert.rejects(callUrl(url), /it responded with status 200, but /);
  }
  for (const reply of ['', 'OK', '{"ok":true}', 'a problem was not found', 'a'.repeat(1e6)]) {
    receiver.reply = reply;
    await callUrl(url);
  }
});
