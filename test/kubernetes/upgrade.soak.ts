/** A release, with its own chart, images and example, is upgraded to this version while members use the application. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { checkOut, RELEASED, UNSTAMPED } from '../support/released.ts';
import { Community, isReady, READY_WITHIN } from './support/community.ts';
import { query } from './support/database-access.ts';
import { migrationsWithMembers } from './support/example.ts';
import { install, startHoldfast, type Holdfast } from './support/holdfast.ts';
import { crew, everybodyAnswers, logInsWork, startLoad, summary } from './support/members.ts';
import { loadReleasedImages } from './support/more-tags.ts';
import { Writer } from './support/writer.ts';

const THINK = 2_000;

for (const commit of [RELEASED, UNSTAMPED])
  test(`takes over a cluster of ${commit}, and keeps every instance, session and payment`, (t) =>
    upgrade(t, commit));

async function upgrade(t: TestContext, commit: string): Promise<void> {
  await using released = await checkOut(commit, ['.']);
  if (released === undefined) return t.skip(`this clone lacks the commit ${commit}: git fetch --unshallow`);
  await using holdfast = await startHoldfast();
  await installReleased(holdfast, released.folder, commit);
  await using app = await Community.in(holdfast, 'upgrade', await migrationsWithMembers());
  await app.apply((spec) => {
    if (commit === RELEASED) Object.assign(spec, { testing: undefined, ledger: undefined });
    spec.services.community.instances = { min: 2, max: 2 };
    for (const [name, service] of Object.entries(spec.services))
      service.image = `localhost/community/${name}:${commit}`;
  });
  // That release may take minutes to report that a handoff is done.
  await app.until('it is accepted', READY_WITHIN, async () =>
    (await app.events()).some(({ reason }) => reason === 'Accepted'),
  );
  const url = await app.url();
  await logInsWork(url);
  const load = await startLoad(url, crew(0, 40), THINK);
  t.after(() => load.end());
  const writer = await Writer.start(url, 'member-290@example.org', 'member-291@example.org');
  t.after(() => writer.end());
  const instances = await instancesOf(app);
  assert.deepEqual(await versionsOfOwnParts(app), [commit]);

  await install(holdfast);
  await app.until(
    'routers and database are of this version',
    READY_WITHIN,
    async () => String(await versionsOfOwnParts(app)) === 'test',
  );
  await app.quiet();
  assert.deepEqual(await instancesOf(app), instances, 'no instance of a service is replaced');

  await app.restart('login');
  await app.until('login is replaced', READY_WITHIN, async () =>
    (await instancesOf(app)).every((name) => !(name.includes('login') && instances.includes(name))),
  );
  await app.quiet();
  await everybodyAnswers(load);
  await Promise.all([load.end(), writer.end()]);
  assert.deepEqual(summary(load.lost), {});
  const rows = await query(app, 'SELECT idempotency_key AS payment FROM transfers');
  const kept = new Set(rows.map(({ payment }) => payment));
  assert.ok(writer.acknowledged.length > 0);
  assert.deepEqual(
    writer.acknowledged.filter((key) => !kept.has(key)),
    [],
  );
  t.diagnostic(
    `${writer.acknowledged.length} payments; requests that failed: ${JSON.stringify(summary(load.failed))}`,
  );
}

async function installReleased(holdfast: Holdfast, folder: string, commit: string): Promise<void> {
  await loadReleasedImages(holdfast.cluster, folder, commit, [
    'holdfast',
    'holdfast-database',
    'login',
    'community',
  ]);
  const values = {
    image: { repository: 'localhost/holdfast', tag: commit, pullPolicy: 'Never' },
    databaseImage: { repository: 'localhost/holdfast-database', tag: commit },
  };
  await install(holdfast, { chart: join(folder, 'charts/holdfast'), values });
}

async function instancesOf(app: Community): Promise<string[]> {
  const names = (await app.pods()).map(({ metadata }) => metadata.name);
  return names.filter((name) => /^community-(login|community)-/.test(name)).toSorted();
}

/** The tags of the images of routers and database. */
async function versionsOfOwnParts(app: Community): Promise<string[]> {
  const pods = (await app.pods()).filter(({ metadata }) =>
    /^community-(router-|database-0)/.test(metadata.name),
  );
  const tags = pods.map((pod) =>
    isReady(pod) ? (/"image":"[^"]*:([^":]+)"/.exec(JSON.stringify(pod.spec))?.[1] ?? '') : 'not ready',
  );
  return [...new Set(tags)];
}
