/** The example on a cluster without IPv4. */
import { it } from 'node:test';
import { Community } from '../../support/community.ts';
import { migrationsWithMembers } from '../../support/example.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { assertUnharmedIn, crew, everybodyAnswers, logInsWork, startLoad } from '../../support/members.ts';

export function handoff(resources: AsyncDisposableStack): void {
  it('hands off sessions between instances under load', async () => {
    const holdfast = await sharedHoldfast.get();
    const app = resources.use(await Community.in(holdfast, 'ipv6-only', await migrationsWithMembers()));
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
}
