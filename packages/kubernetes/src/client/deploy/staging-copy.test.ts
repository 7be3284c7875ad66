import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import { sharedAddresses, withoutKeys } from './staging-copy.ts';

const specOf = (router: object, route = '/') => ({
  name: 'shop',
  services: { web: { image: 'web:1' } },
  routes: { [route]: 'web' },
  router,
});
const shared = (copy: object, original = copy): string[] =>
  sharedAddresses(appFromData(copy), appFromData(original));
const atHost = (host: string) => specOf({ ingress: { host } });

test('a copy from the same file gives up every public address, and stays valid', () => {
  const balanced = {
    service: 'LoadBalancer',
    nodePort: 30_080,
    annotations: { address: 'fixed' },
    tls: { secret: 'shop', nodePort: 30_443 },
  };
  const cases = [
    [specOf(balanced), ['router.nodePort', 'router.tls.nodePort', 'router.annotations']],
    [atHost('shop.example'), ['router.ingress']],
    [specOf({ ingress: {} }, 'shop.example/'), ['router.ingress']],
    [specOf({ gateway: { name: 'public' } }), ['router.gateway']],
    [specOf({}, 'shop.example/'), []],
  ] as const;
  for (const [spec, keys] of cases) {
    assert.deepEqual(shared(spec), keys);
    assert.deepEqual(shared(withoutKeys(spec, keys), spec), []);
  }
  assert.deepEqual(
    withoutKeys(specOf(balanced), cases[0][1]),
    specOf({ service: 'LoadBalancer', tls: { secret: 'shop' } }),
  );
});

test('a copy keeps the addresses that are its own', () => {
  assert.deepEqual(shared(atHost('staging.example'), atHost('shop.example')), []);
  assert.deepEqual(shared(atHost('new.shop.example'), specOf({ ingress: {} }, '*.shop.example/')), [
    'router.ingress',
  ]);
  const atPort = (nodePort: number) => specOf({ service: 'NodePort', nodePort });
  assert.deepEqual(shared(atPort(30_001), atPort(30_002)), []);
});
