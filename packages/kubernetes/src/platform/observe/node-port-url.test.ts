import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import { nodePortUrl, type NodePortInput } from './node-port-url.ts';

const node = (name: string, address: string, status = 'True', type = 'InternalIP'): object => ({
  metadata: { name },
  status: { conditions: [{ type: 'Ready', status }], addresses: [{ type, address }] },
});
const NODES = [node('c', 'fd00::3'), node('b', '10.0.0.2'), node('a', '10.0.0.1', 'Unknown')];

function urlOf(router: object, nodes = NODES, route = '/'): string | undefined {
  const app = appFromData({
    name: 'shop',
    services: { web: { image: 'web' } },
    routes: { [route]: 'web' },
    router: { service: 'NodePort', ...router },
  });
  const ports = [
    { name: 'http', nodePort: 31_080 },
    { name: 'https', nodePort: 31_443 },
  ];
  return nodePortUrl(app, {
    service: { spec: { ports } },
    nodes,
    routers: [{ spec: { nodeName: 'c' } }],
  } as unknown as NodePortInput);
}

test('the URL of a NodePort has the assigned port and an address that serves it', () => {
  assert.equal(urlOf({}), 'http://10.0.0.2:31080');
  assert.equal(urlOf({}, [...NODES, node('d', '192.0.2.4', 'True', 'ExternalIP')]), 'http://192.0.2.4:31080');
  assert.equal(urlOf({ externalTrafficPolicy: 'Local' }), 'http://[fd00::3]:31080');
  assert.equal(
    urlOf({ tls: { secret: 'tls', redirect: true } }, NODES, 'shop.example/'),
    'https://shop.example:31443',
  );
});

test('there is none without a NodePort, behind an Ingress, or without a ready node', () => {
  assert.equal(urlOf({ service: 'ClusterIP' }), undefined);
  assert.equal(urlOf({ ingress: { host: 'shop.example' } }), undefined);
  assert.equal(urlOf({}, []), undefined);
});
