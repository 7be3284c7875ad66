/**
 * Runs `capacity` on an application with a bottleneck at each path, and checks that it names the right one. Also tests
 * its report, its refusals and its cleanup.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { test } from 'node:test';
import { PLATFORMS } from '@holdfast/cli/testing';
import type { Target } from '@holdfast/client';
import {
  describeLimit,
  loadPodCalls,
  nameLimit,
  parseScenario,
  testedApplication,
  withLoad,
  type TestedApplication,
} from '@holdfast/drills/testing';
import { connectMachine } from '@holdfast/machine/drills';
import { loadApp } from '@holdfast/spec/parse';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { slowDisk } from '@holdfast/testing/slow-disk';
import { query } from './application-database.ts';

const APP = `name: shop
testing: true
services:
  shop: { run: "exec ${services.bottlenecks}", instances: { min: 1, max: 3 } }
database: { topology: single }
migrations: { path: ./migrations }
`;
const ITEMS = `CREATE TABLE item (id BIGINT AUTO_INCREMENT PRIMARY KEY, amount INT NOT NULL);
INSERT INTO item (amount) VALUES (1);
CREATE PROCEDURE slowly() DO SLEEP(0.1);
`;
const SCENARIO = `target: { within: 150ms }
users:
  count: 5000
  think: 1s
  add:
    - INSERT INTO item (id, amount) SELECT 1000 + seq, 0 FROM seq_1_to_5000 WHERE seq <= @users
  remove:
    - DELETE FROM item WHERE id > 1000
steps: [{ path: /slow-statement }]
`;

test('capacity', async (t) => {
  await using app = await AppFolder.create(APP, { files: { 'migrations/V1__items.sql': ITEMS } });
  await app.must('up', '--detach');
  await preferred(app);
  const added = async (): Promise<number> =>
    Number((await query(app, 'SELECT COUNT(*) AS n FROM item WHERE id > 1000'))[0]?.['n']);
  const loads = (): number => app.processes().filter(({ command }) => command.includes('--load')).length;

  for (const [limit, path, perSecond] of [
    ['connections', '/connections', 500],
    ['one-processor', '/one-processor', 200],
    ['slow-statement', '/routine', 200],
    ['connections', '/transaction', 500],
    ['row-locks', '/row-locks', 100],
    ['unknown', '/unknown', 100],
  ] as const)
    await t.test(`${path} shows that the limit is ${limit}`, async () => {
      await showsLimit(app, { path, perSecond }, limit);
    });

  await t.test('a slow disk shows that the limit is redo-log', async () => {
    await using _ = await slowDisk(app.pids()['database'] ?? 0, 50);
    await showsLimit(app, { path: '/redo-log', perSecond: 300 }, 'redo-log');
  });

  await t.test('the load pod monitors an external database by itself', async () => {
    const { database = assert.fail() } = (await testedIn(app)).tested;
    const never = new Promise<never>(() => undefined);
    const watchedAs = (DATABASE_URL: string) => {
      const context = { env: { DATABASE_URL }, interrupted: new AbortController().signal };
      return loadPodCalls({ playing: never, over: never, finish: () => undefined, context }).watchDatabase(
        1_000,
      );
    };
    const [use] = await Promise.all([watchedAs(database.watcher), query(app, 'SELECT SLEEP(2)')]);
    assert.equal(use?.busiest?.statement, 'SELECT SLEEP(?)');
    assert.equal(await watchedAs(database.writer), null, 'an account without PROCESS sees nothing');
  });

  await t.test('it reports how many users are served, and removes its virtual users', async () => {
    await app.write('capacity.yaml', SCENARIO);
    const { stdout, stderr } = await app.must('capacity', '--for', '5s', '--json');
    const said = JSON.parse(stdout) as Record<string, unknown> & { files: Record<string, string> };
    // Ten connections with a statement of 0.1 s.
    const { users, low, high, limit } = said as unknown as Record<string, number>;
    assert.ok(users !== undefined && low !== undefined && high !== undefined);
    assert.ok(0 < low && low <= users && users <= high && high <= 200, stdout.slice(0, 300));
    assert.equal(limit, 'slow-statement', stdout);
    assert.match(
      String(said['sentence']),
      /^One MariaDB serves .* users.* with 99 % of responses within 150 ms; /,
    );
    assert.doesNotMatch(stdout, /secret/, 'values of statements are nobody else’s business');
    assert.match(stderr, /users {2}\d+ requests\/s/);
    assert.ok(Object.values(said.files).every((file) => existsSync(file)));
    assert.deepEqual([await added(), loads()], [0, 0]);
  });

  await t.test('Ctrl-C stops it cleanly, and a kill leaves no load behind', async () => {
    const begun = async (): Promise<ReturnType<AppFolder['start']>> => {
      const verb = app.start(['capacity', '--for', '20s']);
      await eventually('there is load', () => verb.output().includes('requests/s'));
      assert.deepEqual([await added(), loads()], [5000, 1]);
      return verb;
    };
    const interrupted = await begun();
    interrupted.signal('SIGINT');
    const { code, stderr } = await interrupted.result;
    assert.equal(code, 1, stderr);
    assert.match(stderr, /interrupted before there was a result/);
    assert.deepEqual([await added(), loads()], [0, 0]);
    const killed = await begun();
    killed.signal('SIGKILL');
    await killed.result;
    await eventually('the load has ended', () => loads() === 0);
    await app.write('few.yaml', SCENARIO.replace('150ms', '10s'));
    const { stdout } = await app.must('capacity', '--scenario', 'few.yaml', '--for', '5s', '--users', '20');
    assert.match(stdout, /serves at least 20 users[^]*capacity --users 80/);
    assert.equal(await added(), 0, 'the next run has removed the users that were left');
  });

  // Last of those that measure, since the instances are busy for long after it.
  if (availableParallelism() > 1)
    await t.test('an application that is pinned to one CPU shows that as the limit', async () => {
      await app.must('scale', 'shop=3');
      for (const pid of Object.values(app.pids())) execFileSync('taskset', ['-acp', '0', String(pid)]);
      await showsLimit(app, { path: '/one-processor', perSecond: 300 }, 'processors');
    });

  await t.test('what can’t be measured is refused with what to do', async () => {
    const refused = async (args: readonly string[], words: RegExp): Promise<void> => {
      const { code, stdout, stderr } = await app.run(['capacity', ...args]);
      assert.deepEqual([code, stdout], [2, ''], stderr);
      assert.match(stderr, words);
    };
    await app.write('wrong.yaml', 'steps:\n  - { path: /, wieght: 2 }\n');
    await refused(
      ['--scenario', 'wrong.yaml'],
      /wrong\.yaml:2:\d+ +steps\.0\.wieght: .* did you mean "weight"\?/,
    );
    await refused(['--users', '0'], /--users.* from 1 to 1000000/);
    await app.edit('testing: true', 'testing: false');
    await refused([], /isn't marked as an installation to test.*--yes/);
  });
});

async function testedIn(app: AppFolder): Promise<{ context: Target; tested: TestedApplication }> {
  const never = new AbortController().signal;
  const { env } = process;
  const context: Target = {
    notify: () => undefined,
    env,
    cwd: app.path,
    interrupted: never,
    hurried: never,
    platforms: PLATFORMS,
  };
  const found = await loadApp(undefined, app.path);
  const tested = await testedApplication(found.app, await connectMachine(context), context);
  return { context, tested };
}

const MOST_STAGES = 10;

/** One path gets more requests than it can bear. */
async function showsLimit(
  app: AppFolder,
  { path, perSecond }: { path: string; perSecond: number },
  limit: string,
): Promise<void> {
  const { context, tested } = await testedIn(app);
  const scenario = parseScenario(`users: { think: 100ms }\nsteps: [{ path: ${path} }]`, 'test');
  const users = perSecond / 10;
  const seen = await withLoad({ ...context, scenario, tested }, async ({ startUsers, tryStage }) => {
    assert.deepEqual(await startUsers(users), []);
    // Other tests may take the CPUs during a stage. Then `capacity` rightly blames them, and advises measuring again.
    for (let left = MOST_STAGES; ; left -= 1) {
      const stage = await tryStage({ users, settle: 300, measure: 1_200 });
      const found = nameLimit([stage], scenario.target);
      if (left === 1 || !describeLimit(found).advice.startsWith('Measure again')) return stage;
    }
  });
  assert.equal(nameLimit([seen], scenario.target).kind, limit, JSON.stringify(seen));
}

/**
 * Raises the application's scheduling priority, so that the bottlenecks are the built-in ones whatever else this
 * machine does. Without the permission for that, tests run one at a time.
 */
async function preferred(app: AppFolder): Promise<void> {
  for (const pid of Object.values(app.pids()))
    await writeFile(`/proc/${pid}/autogroup`, '-15').catch(() => undefined);
}
