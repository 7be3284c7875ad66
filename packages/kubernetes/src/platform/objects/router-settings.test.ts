import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routerSettings } from './router-settings.ts';

const POD = {
  HOLDFAST_APP: 'shop',
  POD_NAMESPACE: 'team',
  POD_NAME: 'shop-router-1',
  HOLDFAST_TOKEN_FILE: '/token',
};

test('routers and instances are reached in the Services’ address family, and users can come in either', () => {
  const cases: readonly (readonly [
    ips: string,
    services: string | undefined,
    address: string,
    host: string,
  ])[] = [
    ['10.0.0.7', '10.96.0.1', '10.0.0.7', '0.0.0.0'],
    ['fd00::7', 'fd01::1', 'fd00::7', '::'],
    ['10.0.0.7,fd00::7', '10.96.0.1', '10.0.0.7', '::'],
    // The node determines the order of a pod's addresses, which need not match the family of Services.
    ['10.0.0.7,fd00::7', 'fd01::1', 'fd00::7', '::'],
    ['10.0.0.7', undefined, '10.0.0.7', '0.0.0.0'],
  ];
  for (const [ips, services, address, host] of cases) {
    const env = { ...POD, POD_IP: ips.split(',')[0], POD_IPS: ips, KUBERNETES_SERVICE_HOST: services };
    const settings = routerSettings(env);
    assert.deepEqual([settings.address, settings.host], [address, host], `${ips}, Services ${services}`);
  }
});
