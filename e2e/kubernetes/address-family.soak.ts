/** A cluster whose Services have IPv6 addresses: services, database and routers find each other by them, and users come in by them. */
import assert from 'node:assert/strict';
import { isIPv6 } from 'node:net';
import { after, before, describe, it } from 'node:test';
import { RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import { Community } from './support/community.ts';
import { migrationsWithMembers } from './support/example.ts';
import { startHoldfast, type Holdfast } from './support/holdfast.ts';
import { assertUnharmedIn, crew, everybodyAnswers, logInsWork, startLoad } from './support/members.ts';

/** A cluster of its own beside the one that the other tests share. */
const SIX = {
  HOLDFAST_CLUSTER_NAME: 'hfsix',
  HOLDFAST_CLUSTER_RUN: '/run/holdfast-hfsix',
  HOLDFAST_CLUSTER_NET: '10.74.0',
  HOLDFAST_CLUSTER_PODS: '10.243',
  HOLDFAST_CLUSTER_SERVICES: '10.92',
  HOLDFAST_CLUSTER_IPV6: '1',
};

type Service = KubeObject & { readonly spec: { readonly clusterIPs: readonly string[] } };

describe('an application on an IPv6 cluster', () => {
  const resources = new AsyncDisposableStack();
  let holdfast: Holdfast;
  let app: Community;
  before(async () => {
    holdfast = resources.use(await startHoldfast({ env: SIX }));
    app = resources.use(await Community.in(holdfast, 'ipv6', await migrationsWithMembers()));
  });
  after(() => resources.disposeAsync());

  const addresses = async (): Promise<readonly string[]> =>
    (await app.get<Service>(RESOURCE_TYPES.Service, 'community-router'))?.spec.clusterIPs ?? [];

  it('becomes ready, and works over IPv6 alone', async () => {
    await app.apply();
    await app.ready();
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
});

describe('an application on an IPv6-only cluster', () => {
  const resources = new AsyncDisposableStack();
  let app: Community;
  before(async () => {
    const holdfast = resources.use(await startHoldfast({ env: { ...SIX, HOLDFAST_CLUSTER_IPV6: 'only' } }));
    app = resources.use(await Community.in(holdfast, 'ipv6-only', await migrationsWithMembers()));
  });
  after(() => resources.disposeAsync());

  it('hands off sessions between instances under load', async () => {
    await app.apply();
    await app.ready();
    const url = await app.url();
    await logInsWork(url);
    const load = await startLoad(url, crew(1, 50));
    try {
      await app.restart('login');
      await app.quiet();
      await everybodyAnswers(load);
      await assertUnharmedIn(app, load);
    } finally {
      await load.end();
    }
  });
});
