/** The canary releases that are tested on both platforms, with a stateless service and one with handoff. */
import assert from 'node:assert/strict';
import { stringify } from 'yaml';
import type { Status } from '@holdfast/engine/status';
import { until } from '@holdfast/testing/until';
import { AppFolder, type Result } from '@holdfast/machine/testing/app-folder';
import { serverCode, untilRollouts, Visitors, WITHIN } from './visitors.ts';

export interface Site {
  readonly url: string;
  readonly run: (...words: string[]) => Promise<Result>;
  /** Resolves when `up` or `deploy` has ended. */
  readonly release: (change: Change) => Promise<Result>;
  readonly status: () => Promise<Status | undefined>;
  readonly killController: () => Promise<unknown>;
}

interface Change {
  readonly version: string;
  readonly fails?: number;
  /** Only on a machine. */
  readonly router?: object;
  readonly workingDir?: string;
  readonly rollout?: object | undefined;
}

export function fileOf(
  { version, fails = Infinity, rollout }: Change,
  process: object,
  router: object,
): string {
  const service = { ...process, rollout, stop: '3s', env: { VERSION: { value: version } } };
  const file = {
    name: 'shop',
    services: {
      front: { ...service, env: { ...service.env, FAILS: { value: String(fails) } } },
      notes: { ...service, stateful: { key: { header: 'x-user' }, handoff: true, drain: '1m' } },
    },
    routes: { '/': 'front', '/notes': 'notes' },
    router,
    smoke: [
      { path: '/smoke', headers: { host: 'shop.example' } },
      { path: '/notes/smoke', headers: { 'x-user': 'smoke' } },
    ],
    testing: true,
  };
  return stringify(file, { aliasDuplicateObjects: false });
}

export async function onMachine(): Promise<Site & AsyncDisposable & { folder: AppFolder }> {
  const file = (change: Change): string =>
    fileOf(
      change,
      { run: `'${process.execPath}' server.cjs`, workingDir: change.workingDir },
      { port: 0, ...change.router },
    );
  const folder = await AppFolder.create(file({ version: '1' }), {
    files: { 'server.cjs': await serverCode() },
  });
  const run = (...words: string[]): Promise<Result> => folder.run(words, 2 * WITHIN);
  await folder.must('up', '--detach');
  return {
    folder,
    run,
    url: `http://127.0.0.1:${await folder.routerPort()}/`,
    release: (change) => folder.write('holdfast.yaml', file(change)).then(() => run('up', '--detach')),
    status: () => folder.status(),
    killController: () => folder.killController().then(() => folder.start(['up', '--detach'], 2 * WITHIN)),
    [Symbol.asyncDispose]: () => folder.dispose(),
  };
}

export async function exits(code: number, command: Promise<Result>): Promise<string> {
  const { code: found, stdout, stderr } = await command;
  assert.equal(found, code, stdout + stderr);
  return stdout + stderr;
}

/** @returns the seconds from the first step until the abort */
export async function badRelease(
  site: Site,
  { users, fails, share }: Record<'users' | 'fails' | 'share', number>,
): Promise<number> {
  await using front = new Visitors(`${site.url}visit`, users);
  await using notes = new Visitors(`${site.url}notes/visit`, 20);
  for (const visitors of [front, notes]) await visitors.untilAllHave('1');
  const released = site.release({ version: 'bad', fails, rollout: { steps: [share, 80], hold: '10m' } });
  const { since: began } = await untilRollouts(site.status, 'serving');
  assert.match(await exits(1, released), /new version failed \d+ of \d+ requests .* the old one 0 of \d+/);
  const { since: ended } = await untilRollouts(site.status, 'aborted');
  for (const visitors of [front, notes]) {
    await visitors.untilAllHave('1');
    assert.deepEqual([visitors.paths(), visitors.problems], [['1', '1 bad 1'], []]);
    assert.ok(visitors.reach('bad') < share);
  }
  assert.match(await exits(1, site.run('rollout', 'status')), /^front: its canary was rolled back/);
  return (ended - began) / 1_000;
}

async function endedSteps(site: Site): Promise<number[] | undefined> {
  return (await site.status())?.services[0]?.verdicts?.map(({ share }) => share);
}

export async function goodRelease(site: Site): Promise<void> {
  await using front = new Visitors(`${site.url}visit`, 40);
  await using notes = new Visitors(`${site.url}notes/visit`, 20);
  for (const visitors of [front, notes]) await visitors.untilAllHave('1');
  const change = { version: '2', rollout: { steps: [0, 50], hold: '1s', pauseAt: [0, 50] } };
  const released = site.release(change);
  const [name = '', value = ''] = (await untilRollouts(site.status, 'paused')).preview?.split(': ') ?? [];
  const previewed = async (token: string): Promise<unknown> =>
    (await fetch(`${site.url}visit`, { headers: { [name]: token } })).json();
  assert.deepEqual([await previewed(value), await previewed('guess')], [{ version: '2' }, { version: '1' }]);
  const visit = async (headers: object): Promise<unknown> =>
    (await fetch(`${site.url}notes/visit`, { headers: { 'x-user': 'tester', ...headers } })).json();
  for (const [headers, version, visits] of [
    [{}, '1', 1],
    [{ [name]: value }, '2', 1],
    [{ [name]: value }, '2', 2],
    [{ 'holdfast-forwarded': 'preview' }, '1', 2],
  ] as const)
    assert.deepEqual(await visit(headers), { version, visits });
  assert.deepEqual([front.paths(), notes.paths()], [['1'], ['1']]);
  await exits(0, site.run('rollout', 'promote'));
  await site.killController();
  assert.equal((await untilRollouts(site.status, 'paused')).share, 50);
  for (const visitors of [front, notes]) {
    await until('some have moved', WITHIN, async () => visitors.paths().includes('1 2'));
    assert.ok(visitors.reach('2') < 50);
  }
  await exits(0, site.run('rollout', 'promote'));
  await released;
  await exits(0, site.release(change));
  assert.deepEqual(await endedSteps(site), [0, 50, 100]);
  for (const visitors of [front, notes]) {
    await visitors.untilAllHave('2');
    assert.deepEqual([visitors.paths(), visitors.problems], [['1 2'], []]);
  }
  assert.match(await exits(2, site.run('rollout', 'abort')), /no canary to abort/);
}

/** @returns what the drill has found */
export async function canaryDrill(site: Site, version: string): Promise<string> {
  await exits(0, site.release({ version, rollout: { steps: [30] } }));
  const output = await exits(0, site.run('drill', 'bad-canary', '--calm', '1s'));
  assert.match(output, /30 % of the users .* rolled back: the new version failed/);
  await exits(0, site.run('status'));
  return output;
}

export async function failedSmokeTest(site: Site, path: string): Promise<void> {
  await using front = new Visitors(`${site.url}visit`, 20);
  const output = await exits(1, site.release({ version: `without ${path}`, rollout: { steps: [90] } }));
  assert.ok(output.includes(`failed the smoke test: GET ${path}: 404, expected 200`), output);
  assert.deepEqual([front.paths(), front.problems], [['1'], []]);
}

export async function abortedRelease(site: Site, before: string): Promise<void> {
  await using notes = new Visitors(`${site.url}notes/visit`, 20);
  await notes.untilAllHave(before);
  const released = site.release({ version: 'unwanted', rollout: { steps: [50] } });
  await until('some have moved', WITHIN, async () => notes.paths().length > 1);
  await exits(0, site.run('rollout', 'abort'));
  assert.match(await exits(1, released), /aborted on request/);
  await notes.untilAllHave(before);
  assert.deepEqual(notes.problems, []);
}
