import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import type { Pod } from '../observe/kinds.ts';
import { SingleAgents } from './single-agents.ts';

function pod(uid: string, ready: 'True' | 'False'): Pod {
  const status = { podIP: '10.0.0.1', conditions: [{ type: 'Ready', status: ready }] };
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'shop-database-0', uid }, spec: {}, status };
}

test('an agent is polled again when its pod changes, and not for each reconcile', async (t) => {
  const counts = { asked: 0, woken: 0 };
  const agents = new SingleAgents({
    ask: async () => ({ problem: `answer ${(counts.asked += 1)}` }),
    wake: () => (counts.woken += 1),
    signal: t.signal,
  });
  assert.equal(agents.of('shop', pod('a', 'True')), undefined);
  await turn();
  assert.equal(agents.of('shop', pod('a', 'True'))?.problem, 'answer 1');
  await turn();
  assert.deepEqual(counts, { asked: 1, woken: 1 });
  agents.of('shop', pod('a', 'False'));
  await turn();
  assert.equal(agents.of('shop', pod('a', 'False'))?.problem, 'answer 2');
  assert.equal(agents.of('shop', pod('b', 'False')), undefined, 'the report was about another pod');
  agents.forget('shop');
});
