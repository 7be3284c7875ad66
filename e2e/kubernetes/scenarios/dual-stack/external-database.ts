/** An application uses another one's database server as an external one. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Community } from '../../support/community.ts';
import { migrationsWithMembers } from '../../support/example.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { assertServes } from '../../support/members.ts';
import { example, PASSWORDS_SECRET } from './installations.ts';

export function externalDatabase(): void {
  it('needs no database of its own, if a Secret has the URL of another', async () => {
    const app = await example.get();
    const holdfast = await sharedHoldfast.get();
    await using other = await Community.in(holdfast, 'external', await migrationsWithMembers());
    const password = encodeURIComponent(await app.secret(PASSWORDS_SECRET, 'holdfast-migrator'));
    const url = `mysql://holdfast-migrator:${password}@community-database.${app.namespace}.svc:3306/community`;
    await other.create('v1', 'Secret', 'elsewhere', { stringData: { url } });
    await other.apply(
      (spec) => (spec.database = { topology: 'external', url: { secret: 'elsewhere', key: 'url' } }),
    );
    await other.ready();
    await assertServes(other);
    assert.deepEqual(await other.pods('database'), []);
  });
}
