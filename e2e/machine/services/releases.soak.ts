/** What users see of releases without overlap and of restores, and what the commands say about it. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { sleep } from '@holdfast/base';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';

/** It notes when it starts and exits, and responds with its version. */
const SERVER = `
const { VERSION, PORT, HOST } = process.env;
const note = (what) => require('fs').appendFileSync(process.env.JOURNAL, what + ' ' + VERSION + '\\n');
note('start');
process.on('exit', () => note('exit')).on('SIGTERM', () => process.exit(0));
if (VERSION === 'crashing') process.exit(1);
const server = require('http').createServer((request, response) => {
  response.writeHead(VERSION === 'failing' && request.url === '/page' ? 500 : 200).end(VERSION);
});
setTimeout(() => server.listen(PORT, HOST), { slow: 9000, two: 2000 }[VERSION] ?? 0);
`;

const KEYS =
  'run: node server.cjs, workingDir: code, env: { JOURNAL: { value: ../journal }, VERSION: { value: one } }';
const FILE = `name: app
services:
  web: { ${KEYS} }
  login: { ${KEYS}, stateful: { key: { header: x-user } }, dependsOn: [web] }
routes: { /: web, /login: login }
maintenance: { page: { value: back soon } }
`;

/** Users who never retry. `outcomes` has each distinct response. */
function visit(port: number, paths: readonly string[]): AsyncDisposable & { readonly outcomes: Set<string> } {
  const outcomes = new Set<string>();
  const stop = new AbortController();
  const users = paths.flatMap((path) =>
    ['alice', 'bob', 'carol'].map(async (user) => {
      while (!stop.signal.aborted) {
        const request = fetch(`http://127.0.0.1:${port}${path}`, {
          method: 'POST',
          body: 'x',
          headers: { 'x-user': user },
        });
        outcomes.add(await request.then(async (one) => `${one.status} ${await one.text()}`).catch(String));
        await sleep(100);
      }
    }),
  );
  return {
    outcomes,
    async [Symbol.asyncDispose]() {
      stop.abort();
      await Promise.all(users);
    },
  };
}

/** Returns the versions that have started while another one ran. */
async function overlapping(app: AppFolder): Promise<string[]> {
  const running: string[] = [];
  const found = new Set<string>();
  for (const line of (await readFile(join(app.path, 'journal'), 'utf8')).trim().split('\n')) {
    const [what, version = ''] = line.split(' ');
    if (what === 'exit') running.splice(running.indexOf(version), 1);
    else running.push(version);
    if (what === 'start' && running.some((other) => other !== version)) found.add(version);
  }
  return [...found];
}

test('--recreate has no overlap and no plain failure, for one release, and a worse release exits with 1', async (t) => {
  await using app = await AppFolder.create(FILE, { files: { 'code/server.cjs': SERVER } });
  const change = async (from: string, to: string, count = 2): Promise<void> => {
    for (let done = 0; done < count; done += 1) await app.edit(`value: ${from}`, `value: ${to}`);
  };
  const up = async (...flags: string[]) => {
    const result = await app.run(['up', '--detach', ...flags], 180_000);
    t.diagnostic(result.stderr);
    return result;
  };
  await app.must('up', '--detach');
  await using users = visit(await app.routerPort(), ['/page', '/login']);
  await eventually('users are served', () => users.outcomes.has('200 one'));

  await change('one', 'slow');
  const slow = await up('--recreate');
  assert.equal(slow.code, 0);
  assert.match(slow.stderr, /login: 0 of \d+ requests? failed, and \d+ more got the maintenance page/);
  await eventually('the new version serves', () => users.outcomes.has('200 slow'));

  await change('slow', 'two');
  const interrupted = app.start(['up', '--detach', '--recreate']);
  await eventually('it has begun', async () =>
    (await app.status()).waiting.some(({ reason }) => reason.includes('without overlap')),
  );
  await app.killController();
  await interrupted.result;
  assert.equal((await up()).code, 0);
  await eventually('the new version serves', () => users.outcomes.has('200 two'));

  await change('two', 'crashing');
  const crashing = await up('--recreate');
  assert.equal(crashing.code, 1);
  assert.match(crashing.stderr, /rolled back.*needs --recreate again/);
  await eventually('the old version is back', async () => (await app.status()).waiting.length === 0);
  await change('crashing', 'two');
  assert.equal((await up()).code, 0);
  await app.must('restart', 'login', '--recreate');
  assert.deepEqual(await overlapping(app), []);
  assert.deepEqual(
    users.outcomes.difference(new Set(['200 one', '200 slow', '200 two'])),
    new Set(['503 back soon']),
  );

  await change('two', 'failing', 1);
  const failing = await up();
  assert.equal(failing.code, 1);
  assert.match(failing.stderr, /Users of web were served worse during the release/);
  assert.deepEqual(await overlapping(app), ['failing']);
  assert.equal((await up()).code, 0, 'the same file is no release');
  await change('failing', 'three', 1);
  assert.equal((await up()).code, 0, 'the release that repairs it is not blamed');
});

test('a restore restarts the services that use the database, unless it is told not to', async (t) => {
  await using app = await AppFolder.create(`name: app
services:
  web: { run: ${JSON.stringify(services.counter)}, changesSchema: true }
  login: { run: ${JSON.stringify(services.counter)}, stateful: { key: { header: x-user } } }
  pages: { run: ${JSON.stringify(services.counter)}, databaseAccount: false, instances: { min: 1 } }
routes: { /: web, /login: login, /pages: pages }
database: { topology: single, memory: 64Mi }
backup: { to: ./backups }
`);
  const must = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await app.run(args, 240_000);
    t.diagnostic(stdout + stderr);
    assert.equal(code, 0);
    return stdout;
  };
  await must('up', '--detach');
  await must('backup', 'now');
  const runs = async () =>
    (await app.status()).services.map(({ instances }) => instances.map(({ incarnation }) => incarnation));
  await using users = visit(await app.routerPort(), ['/login']);
  const before = await runs();
  assert.match(
    await must('restore', '--to', 'latest', '--yes', '--no-restart'),
    /web and login kept running/,
  );
  assert.deepEqual(await runs(), before);
  assert.match(await must('restore', '--to', 'latest', '--yes'), /Restarted web and login/);
  const kept = (await runs()).map((own) => own.filter((run) => before.flat().includes(run)).length);
  assert.deepEqual(kept, [0, 0, 1]);
  assert.deepEqual(
    [...users.outcomes].filter((one) => !/^200|^503.*back soon/s.test(one)),
    [],
  );
});
