import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceObservation } from '@holdfast/engine/platform';
import type { RouterState } from './router-state.ts';
import { equallyWeighted } from '@holdfast/router/tables';
import { steadyTable } from '@holdfast/router/testing';
import { appFromData } from '@holdfast/spec/parse';
import { FULL, prepared } from '../../../test/simulation/rendered.ts';
import type { Pod } from '../observe/kinds.ts';
import { expectedRouting, routingLag, servingRouters } from './routing-lag.ts';

const ACTIVE = prepared(appFromData(FULL));
const EXPECTED = {
  structure: 'two',
  services: { login: { epoch: 7, instances: ['a'] }, pages: { instances: ['p'] } },
};

function server(name: string, up = true): RouterState['services'][string]['servers'][number] {
  return { name, up, draining: false, requests: 0 };
}

const STATE: RouterState = {
  ready: true,
  generation: 'two',
  peers: [],
  pins: 0,
  services: {
    login: { epoch: 7, servers: [server('a')] },
    pages: { servers: [server('p'), server('gone', false)] },
  },
};

test('a router that uses the published configuration or a later one is up to date', () => {
  assert.equal(routingLag(STATE, EXPECTED), undefined);
  const later = { ...STATE, services: { ...STATE.services, login: { epoch: 8, servers: [server('a')] } } };
  assert.equal(routingLag(later, EXPECTED), undefined);
});

const without = (login: RouterState['services'][string] | undefined): RouterState => ({
  ...STATE,
  services: { pages: STATE.services['pages'] ?? { servers: [] }, ...(login === undefined ? {} : { login }) },
});

for (const [what, state, lack] of [
  ['can’t be asked', undefined, /has not answered the controller on port 8081, so it is unknown/],
  ['does not serve', { ...STATE, ready: false }, /does not serve yet/],
  ['has other routes', { ...STATE, generation: 'one' }, /has not loaded the current routes yet/],
  ['does not know a service', without(undefined), /epoch 7 of login/],
  ['has no table', without({ servers: [server('a')] }), /epoch 7 of login/],
  [
    'has an older table',
    without({ epoch: 6, servers: [server('a')] }),
    /does not route by epoch 7 of login yet/,
  ],
  ['does not know an instance', without({ epoch: 7, servers: [] }), /does not send requests to a yet/],
  ['can’t reach an instance', without({ epoch: 7, servers: [server('a', false)] }), /requests to a yet/],
] as const)
  test(`a router that ${what} is reported`, () => {
    assert.match(routingLag(state, EXPECTED) ?? '', lack);
  });

function instance(id: string, service: string, state: InstanceObservation['state']): InstanceObservation {
  const about = { ordinal: 1, incarnation: id, template: '', since: 0, startedAt: 0, host: '', port: 8080 };
  return { id, service, state, ...about, failures: 0, hung: false, signalled: false, failed: false };
}

test('routers are expected to have the published epoch and the ready instances', () => {
  const instances = [
    instance('b', 'login', 'ready'),
    instance('a', 'login', 'ready'),
    instance('p', 'pages', 'leaving'),
  ];
  assert.deepEqual(
    expectedRouting(ACTIVE, { login: steadyTable(undefined, 'login', equallyWeighted(['a'])) }, instances),
    {
      structure: ACTIVE.structure,
      services: { login: { epoch: 1, instances: ['a', 'b'] }, pages: { instances: [] } },
    },
  );
  assert.deepEqual(expectedRouting(ACTIVE, {}, []).services, {
    login: { instances: [] },
    pages: { instances: [] },
  });
});

test('with handoff any epoch will do, but there must be a table', () => {
  const { app } = ACTIVE;
  const expectedEpoch = (handoff: boolean): number | undefined => {
    const services = app.services.map((service) =>
      service.stateful === undefined ? service : { ...service, stateful: { ...service.stateful, handoff } },
    );
    const first = steadyTable(undefined, 'login', equallyWeighted(['a']));
    const tables = { login: steadyTable(first, 'login', equallyWeighted(['a', 'b'])) };
    return expectedRouting({ ...ACTIVE, app: { ...app, services } }, tables, []).services['login']?.epoch;
  };
  assert.deepEqual([expectedEpoch(true), expectedEpoch(false)], [1, 2]);
});

function pod(name: string, part: string, ready: 'True' | 'False', over: object = {}): Pod {
  const metadata = { name, labels: { 'app.kubernetes.io/name': part }, ...over };
  const status = { conditions: [{ type: 'Ready', status: ready }] };
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { nodeName: `node-of-${name}` }, status };
}

test('traffic goes to routers that are ready, not terminating, and on a reachable node', () => {
  const pods = [
    pod('serves', 'router', 'True'),
    pod('starts', 'router', 'False'),
    pod('ends', 'router', 'True', { deletionTimestamp: '2026-01-01T00:00:00Z' }),
    pod('lost', 'router', 'True'),
    pod('login', 'login', 'True'),
  ];
  const serving = servingRouters(pods, new Set(['node-of-lost']));
  assert.deepEqual(
    serving.map(({ metadata }) => metadata.name),
    ['serves'],
  );
});
