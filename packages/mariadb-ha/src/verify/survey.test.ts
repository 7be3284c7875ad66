import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Survey } from './survey.ts';

async function stateFor(reported: object | undefined): Promise<string> {
  const survey = new Survey({ others: () => ['b'], stateOf: async () => reported, clock: () => 0 } as never);
  await survey.readPeers(undefined);
  return survey.peer('b').state;
}

test('an agent that has only just started is starting, and not absent', async () => {
  assert.equal(await stateFor({}), 'starting');
  assert.equal(await stateFor({ role: 'down' }), 'starting');
  assert.equal(await stateFor(undefined), 'absent');
});
