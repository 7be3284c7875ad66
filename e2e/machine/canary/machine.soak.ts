/** The goals of canary releases, with browsers and at 200 requests a second. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chromium } from 'playwright-core';
import { controlClient, controlSocket } from '@holdfast/machine/drills';
import { slotsOfShare } from '@holdfast/sessions/protocol';
import { badRelease, exits, failedSmokeTest, onMachine, type Site, canaryDrill } from './releases.ts';
import { untilRollouts, Visitors, WITHIN } from './visitors.ts';
import { until } from '@holdfast/testing/until';
import { makeCertificate } from '@holdfast/testing/certificates';
import { killNow } from '@holdfast/machine/testing/app-folder';
import { ask } from '@holdfast/router/testing/load';

test('a version that fails its smoke test reaches nobody, and one that fails 5 % only its first step', async (t) => {
  await using site = await onMachine();
  for (const path of ['/smoke', '/notes/smoke']) await failedSmokeTest(site, path);
  t.diagnostic(`rolled back after ${await badRelease(site, { users: 200, fails: 20, share: 10 })} s`);
  const before = site.folder.pids()['front-1'];
  await exits(0, site.release({ version: '1' }));
  assert.equal(site.folder.pids()['front-1'], before, 'going back to the old file restarts nothing');
  t.diagnostic(await canaryDrill(site, '1'));
});

test('new code in the same folder gets a canary, which a command aborts', async () => {
  await using site = await onMachine();
  await exits(0, site.release({ version: '1', rollout: { steps: [50] } }));
  await using notes = new Visitors(`${site.url}notes/visit`, 20);
  const restarted = site.run('up', '--detach', '--restart');
  await untilRollouts(site.status, 'serving');
  await exits(0, site.run('rollout', 'abort', 'notes'));
  assert.match(await exits(1, restarted), /aborted on request/);
  const again = site.run('up', '--detach', '--restart');
  await untilRollouts(site.status, 'serving');
  await exits(0, site.run('rollout', 'promote', '--all'));
  await exits(0, again);
  assert.deepEqual(notes.problems, []);
});

/** Returns the titles that each browser saw during some releases, which name the versions of the page and of its script. */
async function titlesDuring(site: Site, ...releases: Parameters<Site['release']>[0][]): Promise<string[]> {
  // Under any other name than localhost, a browser sends no Sec-Fetch headers over HTTP.
  const args = ['--no-sandbox', '--host-resolver-rules=MAP * 127.0.0.1'];
  await using browser = await chromium.launch({ executablePath: '/usr/bin/chromium', args });
  const urls = [site.url, site.url.replace('127.0.0.1', 'shop.test')].flatMap((url) => [url, url]);
  const visits = await Promise.all(
    urls.map(async (url) => ({ url, page: await browser.newPage(), titles: [] as string[] })),
  );
  const load = (): Promise<unknown> =>
    Promise.all(
      visits.map(async ({ url, page, titles }) => {
        await page.goto(url);
        const title = await page.title();
        if (title !== titles.at(-1)) titles.push(title);
      }),
    );
  await load();
  for (const release of releases) {
    const over = new AbortController();
    const released = site.release(release).finally(() => over.abort());
    while (!over.signal.aborted) await load();
    await exits(0, released);
    await load();
  }
  return [...new Set(visits.map(({ titles }) => titles.join(', ')))];
}

test('no browser mixes two versions or goes back during a canary, and none misses a script without one', async () => {
  await using site = await onMachine();
  const rollout = { steps: [30, 60], hold: '4s' };
  assert.deepEqual(await titlesDuring(site, { version: '2', rollout }), ['1 1, 2 2']);
  // The way back is also the negative control: the titles must show it.
  for (const titles of await titlesDuring(site, { version: '3' }, { version: '2' }))
    assert.match(titles, /^2 2(?:, 3 3, 2 2)+$/);
});

test('without handoff only new sessions reach the canary, and an abort ends none of them', async () => {
  await using site = await onMachine();
  const { folder } = site;
  await folder.edit('handoff: true\n      drain: 1m', 'drain: 10m');
  await folder.edit('  notes:\n', '  notes:\n    rollout: { steps: [50], hold: 10m }\n');
  await exits(0, site.run('down'));
  await exits(0, site.run('up', '--detach'));
  await using early = new Visitors(`${site.url}notes/visit`, 20);
  await early.untilAllHave('1');
  await folder.edit('"1"\n    stateful', '"2"\n    stateful');
  const released = site.run('up', '--detach');
  const notes = async () => (await site.status())?.services[1]?.instances ?? [];
  await until(
    'both versions own slots',
    WITHIN,
    async () => (await notes()).filter(({ share = 0 }) => share > 0).length === 4,
  );
  await using late = new Visitors(`${site.url}notes/visit`, 20, 'late');
  await until('all have come', WITHIN, async () => late.users.every(({ visits }) => visits > 0));
  await exits(0, site.run('rollout', 'abort'));
  await exits(1, released);
  const most = Math.max(...late.users.map(({ visits }) => visits));
  await until('all have gone on', WITHIN, async () => late.users.every(({ visits }) => visits > most + 5));
  assert.deepEqual([early.paths(), late.paths(), early.problems, late.problems], [['1'], ['1', '2'], [], []]);
  assert.ok(late.reach('2') < 50);
});

test('a version that is slow, or that keeps crashing, is rolled back', async () => {
  await using site = await onMachine();
  await using front = new Visitors(`${site.url}visit`, 40);
  for (const [version, reason] of [
    ['slow', /rolled back: .*\d ms/],
    ['crashing', /rolled back: .*(crashed \d+ times|exit code)/],
  ] as const) {
    assert.match(await exits(1, site.release({ version, rollout: { steps: [50], hold: '10m' } })), reason);
    await front.untilAllHave('1');
  }
});

test('sessions of a newer format move only after promote, and then survive a crash', async () => {
  await using site = await onMachine();
  await using notes = new Visitors(`${site.url}notes/visit`, 20);
  await notes.untilAllHave('1');
  const released = site.release({ version: 'newer', rollout: { steps: [50], hold: '10m' } });
  const service = async () => (await site.status())?.services[1] ?? assert.fail();
  await until('it pauses', WITHIN, async () => (await service()).rollout?.state === 'paused');
  assert.match(await exits(0, site.run('rollout', 'status')), /an abort would lose/);
  assert.deepEqual(notes.paths(), ['1']);
  await exits(0, site.run('rollout', 'promote', 'notes'));
  const control = controlClient(controlSocket(site.folder.state));
  await until('the sessions and their replicas have moved', WITHIN, async () => {
    const seats = await Promise.all(
      notes.users.map(({ name }) => control.explain({ key: name, service: 'notes', changes: [] })),
    );
    const moved = seats
      .filter(({ slot }) => slot < slotsOfShare(50))
      .flatMap(({ owner, second }) => [owner, second]);
    return (
      [...new Set(moved.map(String))].toSorted().join() === 'notes-3,notes-4' &&
      (await service()).copies?.incomplete === 0
    );
  });
  killNow(site.folder.pids()['notes-3'] ?? assert.fail());
  const most = Math.max(...notes.users.map(({ visits }) => visits));
  await until('all have gone on', WITHIN, async () => notes.users.every(({ visits }) => visits > most + 2));
  await exits(0, site.run('rollout', 'promote', '--all'));
  await exits(0, released);
  await notes.untilAllHave('newer');
  assert.deepEqual([notes.paths(), notes.problems], [['1 newer'], []]);
});

test('the smoke requests reach a canary behind a redirect to HTTPS', async () => {
  const { certificate, key } = await makeCertificate('shop');
  await using site = await onMachine();
  await site.folder.write('.holdfast/secrets/tls/tls.crt', certificate);
  await site.folder.write('.holdfast/secrets/tls/tls.key', key);
  const secure = { router: { tls: { secret: 'tls', port: 0, redirect: true } } };
  await exits(0, site.release({ ...secure, version: '1' }));
  assert.equal(
    (await ask(Number(new URL(site.url).port), { path: '/smoke', headers: { host: 'shop.example' } })).status,
    308,
  );
  const rollout = { steps: [50], hold: '1s' };
  assert.match(
    await exits(1, site.release({ ...secure, version: 'without /notes/smoke', rollout })),
    /notes\/smoke: 404/,
  );
  await exits(0, site.release({ ...secure, version: '2', rollout }));
});

test('with a workingDir for each version, the old code starts again after an abort', async () => {
  await using site = await onMachine();
  await site.folder.write('next/server.cjs', 'process.exit(1)');
  assert.match(
    await exits(1, site.release({ version: '2', workingDir: 'next', rollout: {} })),
    /exit|does not start/,
  );
  await untilRollouts(site.status, 'aborted');
  await exits(0, site.run('down'));
  await exits(1, site.run('up', '--detach'));
  await using front = new Visitors(`${site.url}visit`, 2);
  await front.untilAllHave('1');
});
