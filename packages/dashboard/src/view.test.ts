import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Status } from '@holdfast/engine/status';
import { appFromData } from '@holdfast/spec/parse';
import { BARE_STATUS, readyInstance } from '@holdfast/engine/testing/sample-observations';
import { trafficOf } from './application.ts';
import { proposeChange } from './preview.ts';

const instance = readyInstance('cart-1');
const cart = { name: 'cart', stateful: true, wanted: 4, ready: 4, instances: [instance] };
const status: Status = { ...BARE_STATUS, services: [cart] };
const app = appFromData({
  name: 'shop',
  services: {
    cart: {
      run: 'true',
      instances: { min: 2, max: 6, sessions: 100 },
      rollout: {},
      stateful: { key: { header: 'x-user' }, drain: '30s' },
    },
  },
  routes: { '/': 'cart' },
});

test('a preview says what is at stake, and refuses what the command would refuse', () => {
  const preview = (action: Parameters<typeof proposeChange>[0], restartLoadsCode = true) =>
    proposeChange(action, { app, status, restartLoadsCode });
  const smaller = preview({ kind: 'scale', service: 'cart', count: 3 });
  assert.match(smaller.effects.join(' '), /^1 instance will drain.* 25 %.* up to 30 s.* lost.* autoscaled/);
  assert.throws(() => preview({ kind: 'scale', service: 'cart', count: 7 }), /2 to 6 instances/);
  assert.throws(() => preview({ kind: 'restart', service: 'web' }), /no service "web"/);
  assert.match(preview({ kind: 'restart', service: 'cart' }).effects.join(), /in the folder now.*A canary/);
  assert.match(preview({ kind: 'restart', service: 'cart' }, false).effects.join(), /^4 instances will be/);
});

test('traffic is summed, latency is weighted by requests, and a gap stays a gap', () => {
  const traffic = [
    {
      service: 'a',
      requests: [30, null, 0],
      errors: [1, null, 0],
      latency: [10, null, null],
      sessions: [5, null, 5],
    },
    { service: 'b', requests: [10, null, 0], errors: [2, null, 0], latency: [50, null, null] },
  ];
  const history = { times: [0, 10_000, 20_000], traffic, events: [], notes: [] };
  const { requests, errors, latency, sessions } = trafficOf(history);
  assert.deepEqual(
    [requests, errors, latency, sessions],
    [
      [40, null, 0],
      [3, null, 0],
      [20, null, null],
      [5, null, 5],
    ],
  );
  assert.deepEqual(trafficOf(history, 'b').latency, [50, null, null]);
});
