/** Applications on a cluster without a default storage class and a metrics server. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { sharedHoldfast } from '../../support/journey.ts';
import { assertServes } from '../../support/members.ts';
import { NOTES, smallApp } from '../../support/small-app.ts';
import { example } from './installations.ts';

export function missingPrerequisites(): void {
  it("is ready without a metrics server, and works with the user's passwords", async () => {
    const app = await example.get();
    await app.says('Ready', 'True');
    await assertServes(app);
  });

  it('reports that the database has no volume without a default storage class, and becomes ready once one is named', async () => {
    await using app = await smallApp(await sharedHoldfast.get(), 'lacks', {
      services: { login: { ...NOTES, instances: { min: 1 } } },
      router: { instances: 1 },
      database: { topology: 'single', memory: '32Mi' },
    });
    await app.says(
      'Ready',
      'False',
      /database: its volume is not provisioned: this cluster has no default storage class/,
    );
    await app.says('Ready', 'False', /Name one: database\.storageClass/);
    await app.apply(({ database }) => Object.assign(database, { storageClass: 'standard' }));
    await app.ready();
    const claim = 'pvc/data-community-database-0';
    assert.equal(await app.kubectl('get', claim, '-o=jsonpath={.spec.storageClassName}'), 'standard');
  });
}
