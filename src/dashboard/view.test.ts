import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '../app/parse.ts';
import { BARE_STATUS, readyInstance } from '../platform/sample-observations.ts';
import type { Status } from '../platform/status.ts';
import { trafficOf } from './application.ts';
import { previewOf } from './preview.ts';
import type { Action } from './view.ts';

const instance = readyInstance('cart-1');
const cart = { name: 'cart', stateful: true, wanted: 4, ready: 4, instances: [instance] };
const members = [
  { id: 'database-1', role: 'primary', state: 'ready' },
  { id: 'database-2', role: 'replica', state: 'ready' },
];
const status: Status = {
  ...BARE_STATUS,
  services: [cart],
  database: { topology: 'replication', state: 'ready', members },
};
const app = appFromData({
  name: 'shop',
  services: {
    cart: {
      run: 'true',
      instances: { min: 2, max: 6, sessions: 100 },
      stateful: { key: { header: 'x-user' }, drain: '30s' },
    },
  },
  routes: { '/': 'cart' },
});

test('a preview says what is at stake, and refuses what the command would refuse', () => {
  const preview = (action: Action, standby?: string) =>
    previewOf(action, app, { status, standby, flags: '' });
  const smaller = preview({ kind: 'scale', service: 'cart', count: 3 });
  assert.match(smaller.effects.join(' '), /^1 instance will drain.* 25 %.* up to 30 s.* lost.* autoscaled/);
  assert.equal(smaller.command, 'holdfast scale cart=3');
  assert.throws(() => preview({ kind: 'scale', service: 'cart', count: 7 }), /2 to 6 instances/);
  assert.throws(() => preview({ kind: 'restart', service: 'web' }), /no service "web"/);
  assert.throws(() => preview({ kind: 'switchover' }), /no standby/);
  assert.equal(
    preview({ kind: 'switchover' }, 'database-2').title,
    'Switch over from database-1 to database-2',
  );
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
