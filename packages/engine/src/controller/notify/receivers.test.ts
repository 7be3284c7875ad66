import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testMessage } from './message.ts';
import { bodyFor } from './receivers.ts';

const message = testMessage('a', { app: 'shop', place: '<here>', flags: '' }, 0);
const sentTo = (url: string): object => bodyFor(new URL(url), message);

test('each chat gets a body that it shows, and any other receiver the documented one', () => {
  for (const url of ['https://hooks.slack.com/a', 'https://discord.com/api/webhooks/1/a/slack', 'http://own'])
    assert.equal(sentTo(url), message);
  assert.deepEqual(sentTo('https://chat.googleapis.com/v1/spaces/a/messages'), { text: message.text });
  assert.deepEqual(sentTo('https://discord.com/api/webhooks/1/a'), {
    content: 'Test from shop (<here>)\nMessages about problems will arrive here.',
    allowed_mentions: { parse: [] },
  });
  for (const host of ['prod-1.westeurope.logic.azure.com', 'a.environment.api.powerplatform.com'])
    assert.match(
      JSON.stringify(sentTo(`https://${host}/workflows`)),
      /^\{"id":"a".*"attachments":\[.*"AdaptiveCard".*"Test from shop \(<here>\)"/,
    );
});
