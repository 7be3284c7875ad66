/** A cluster whose Services have IPv6 addresses: services, database and routers find each other by them, and users come in by them. */
import assert from 'node:assert/strict';
import { isIPv6 } from 'node:net';
import { before, it } from 'node:test';
import { RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import type { Community } from '../../support/community.ts';
import { logInsWork } from '../../support/members.ts';
import { example } from './installations.ts';

type Service = KubeObject & { readonly spec: { readonly clusterIPs: readonly string[] } };

export function addressFamily(resources: AsyncDisposableStack): void {
  let app: Community;
  before(async () => {
    app = await example.get();
    resources.use(app.keepSpec());
  });

  const addresses = async (): Promise<readonly string[]> =>
    (await app.get<Service>(RESOURCE_TYPES.Service, 'community-router'))?.spec.clusterIPs ?? [];

  it('becomes ready, and works over IPv6 alone', async () => {
    assert.deepEqual((await addresses()).map(isIPv6), [true]);
    await logInsWork(await app.url());
  });

  it('accepts clients of both address families if configured to', async () => {
    await app.apply(({ router }) => Object.assign(router, { ipFamilyPolicy: 'PreferDualStack' }));
    await app.ready();
    const [six = '', four = ''] = await addresses();
    assert.deepEqual([isIPv6(six), isIPv6(four)], [true, false]);
    for (const host of [`[${six}]`, four]) await logInsWork(`http://${host}`);
  });
}
