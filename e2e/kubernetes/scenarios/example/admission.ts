/**
 * Under admission webhooks that mutate objects, as GKE Autopilot, Kyverno and Istio do, an application becomes Ready
 * and is then left alone.
 */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { Community } from '../../support/community.ts';
import { migrationsWithMembers } from '../../support/example.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { logInsWork } from '../../support/members.ts';
import { cpuOf, LEAST_CPU, mutateWorkloads, workloadOf, writesOf } from '../../support/mutations.ts';

const NAMESPACE = 'admission';
export function admission(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: Community;
  before(async () => {
    holdfast = await sharedHoldfast.get();
    app = resources.use(await Community.in(holdfast, NAMESPACE, await migrationsWithMembers()));
    resources.use(await mutateWorkloads(holdfast, NAMESPACE));
    await app.apply();
  });

  it('becomes Ready with all mutations, and works', async () => {
    await app.ready();
    await logInsWork(await app.url());
    assert.equal(cpuOf(await workloadOf(app, 'Deployment', 'community-login')), LEAST_CPU);
    assert.equal(cpuOf(await workloadOf(app, 'StatefulSet', 'community-database')), LEAST_CPU);
    const pod = await app.readyPod('login');
    assert.match(JSON.stringify(pod.spec), /"mesh"/);
  });

  it('is released, and only what the release changes is written', async () => {
    const before = await writesOf(app, 'community-database');
    await app.apply(({ services }) => Object.assign(services.login.env, { RELEASE: { value: '2' } }));
    await app.ready();
    assert.match(JSON.stringify((await workloadOf(app, 'Deployment', 'community-login')).spec), /RELEASE/);
    assert.equal(await writesOf(app, 'community-database'), before);
  });
}
