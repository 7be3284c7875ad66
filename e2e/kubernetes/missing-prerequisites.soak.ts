/** An application whose cluster or namespace lacks something that it needs: the App says so, and what to do. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { Community } from './support/community.ts';
import { migrationsWithMembers } from './support/example.ts';
import { startHoldfast, type Holdfast } from './support/holdfast.ts';
import { assertServes } from './support/members.ts';
import { onCluster, shopFolder } from './support/shop-folder.ts';

/** A cluster of its own beside the one that the other tests share. */
const POOR = {
  HOLDFAST_CLUSTER_NAME: 'hfpoor',
  HOLDFAST_CLUSTER_RUN: '/run/holdfast-hfpoor',
  HOLDFAST_CLUSTER_NET: '10.75.0',
  HOLDFAST_CLUSTER_PODS: '10.247',
  HOLDFAST_CLUSTER_SERVICES: '10.94',
  HOLDFAST_CLUSTER_METRICS: '0',
  HOLDFAST_CLUSTER_DEFAULT_CLASS: '0',
};
const REACTION = 60_000;
const ACCOUNTS = ['holdfast', 'holdfast-migrator', 'holdfast-service-login', 'holdfast-service-community'];

describe('an application on a cluster that lacks something', () => {
  let holdfast: Holdfast;
  let app: Community;
  before(async () => {
    holdfast = await startHoldfast({ nodes: 1, env: POOR });
    app = await Community.in(holdfast, 'lacks', await migrationsWithMembers());
  });
  after(() => holdfast?.[Symbol.asyncDispose]());

  it('reports that the password Secret is missing, and what it must contain', async () => {
    await app.apply(({ database }) => Object.assign(database, { existingSecret: 'own' }));
    assert.match(
      await app.reported('Stalled', 'InvalidSpec', REACTION),
      /the Secret "own" does not exist; it needs a password for each of holdfast, /,
    );
    await app.create('v1', 'Secret', 'own', {
      stringData: Object.fromEntries(ACCOUNTS.map((account) => [account, `${account}-5eCret'"\\ %`])),
    });
  });

  it('reports that the database has no volume without a default storage class, and how to name one', async () => {
    await app.says(
      'Ready',
      'False',
      /database: its volume is not provisioned: this cluster has no default storage class/,
    );
    await app.says('Ready', 'False', /Name one: database\.storageClass/);
  });

  it("becomes ready once the class is named, and works with the user's passwords", async () => {
    await app.apply(({ database }) => Object.assign(database, { storageClass: 'standard' }));
    await app.ready();
    const claim = await app.get(RESOURCE_TYPES.PersistentVolumeClaim, 'data-community-database-0');
    assert.equal(
      (claim as unknown as { spec: { storageClassName: string } }).spec.storageClassName,
      'standard',
    );
    await assertServes(app);
  });

  it('needs no database of its own, if a Secret has the URL of another', async () => {
    await using other = await Community.in(holdfast, 'external', await migrationsWithMembers());
    const password = encodeURIComponent(await app.secret('own', 'holdfast-migrator'));
    const url = `mysql://holdfast-migrator:${password}@community-database.${app.namespace}.svc:3306/community`;
    await other.create('v1', 'Secret', 'elsewhere', { stringData: { url } });
    await other.apply(
      (spec) => (spec.database = { topology: 'external', url: { secret: 'elsewhere', key: 'url' } }),
    );
    await other.ready();
    await assertServes(other);
    assert.deepEqual(await other.pods('database'), []);
  });

  it('is ready without a metrics server; doctor reports that, and how to install one', async () => {
    await using folder = await shopFolder(holdfast.cluster);
    const { code, stdout } = await onCluster(folder, app.namespace, ['doctor', '--json']);
    assert.equal(code, 1);
    const findings = JSON.parse(stdout) as { check: string; ok: boolean; found: string; remedy?: string }[];
    const finding = (check: string) => findings.find((found) => found.check === check);
    assert.equal(finding('definition')?.ok, true);
    assert.equal(finding('metrics')?.ok, false);
    assert.match(finding('metrics')?.remedy ?? '', /metrics-server/);
    // Its file names no class, and the cluster still has none for such a file.
    assert.equal(finding('storage class')?.ok, false);
    assert.match(finding('storage class')?.remedy ?? '', /storageClass/);
  });
});
