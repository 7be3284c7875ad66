import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FULL, podTemplates, rendered } from '../../../test/simulation/rendered.ts';
import { routerSettings } from './router-settings.ts';

interface Container {
  readonly name: string;
  readonly env?: readonly { readonly name: string; readonly value?: string }[];
}

/** Returns the listen address of each container that has one. */
function hosts(ipv6?: boolean): Record<string, string | undefined> {
  const pods = podTemplates(rendered(FULL, ipv6 === undefined ? {} : { ipv6 })).values();
  const containers = [...pods].flatMap(({ spec }) => (spec['containers'] ?? []) as Container[]);
  return Object.fromEntries(
    containers.flatMap(({ name, env }) =>
      (env ?? []).flatMap((variable) => (variable.name === 'HOST' ? [[name, variable.value]] : [])),
    ),
  );
}

test('services and the ledger listen on the cluster’s address family', () => {
  const both = (host: string): object => ({ ledger: host, login: host, pages: host });
  assert.deepEqual(hosts(), both('0.0.0.0'));
  assert.deepEqual(hosts(false), both('0.0.0.0'));
  assert.deepEqual(hosts(true), both('::'));
});

test('a router listens on both families when its pod has both, in either order', () => {
  const env = { HOLDFAST_APP: 'shop', POD_NAMESPACE: 'team', POD_NAME: 'r', HOLDFAST_TOKEN_FILE: '/t' };
  const host = (ip: string, ips?: string): string =>
    routerSettings({ ...env, POD_IP: ip, ...(ips === undefined ? {} : { POD_IPS: ips }) }).host;
  assert.equal(host('10.0.0.1', '10.0.0.1'), '0.0.0.0');
  assert.equal(host('10.0.0.1'), '0.0.0.0');
  assert.equal(host('fd00::1'), '::');
  assert.equal(host('10.0.0.1', '10.0.0.1,fd00::1'), '::');
});

test('the Service for users has both families if the file says so', () => {
  const objects = rendered({ ...FULL, router: { ipFamilyPolicy: 'PreferDualStack' } });
  const policies = objects.flatMap(({ kind, metadata, spec }) => {
    const { ipFamilyPolicy } = (spec ?? {}) as { ipFamilyPolicy?: string };
    return kind === 'Service' && ipFamilyPolicy !== undefined ? [[metadata.name, ipFamilyPolicy]] : [];
  });
  assert.deepEqual(policies, [['shop-router', 'PreferDualStack']]);
});
