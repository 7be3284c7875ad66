import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { UserError } from '@holdfast/base';
import type { App } from '@holdfast/spec';
import { appFromData, parseApp } from '@holdfast/spec/parse';
import { baseEnvironment, resolveEnvironment, type MachineContext } from './environment.ts';
import { serviceEnvironment } from './service-environment.ts';
import { stateFolder } from '../state/state-folder.ts';
import { openStateFolder } from '../state/open-state-folder.ts';

async function surroundings(t: TestContext, shell: MachineContext['shell'] = {}): Promise<MachineContext> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-test-'));
  t.after(() => rm(folder, { recursive: true, force: true }));
  const state = stateFolder(folder);
  await openStateFolder(state);
  return { folder, state, shell };
}

async function resolveEnvironments(
  app: App,
  context: MachineContext,
): Promise<Record<string, Record<string, string>>> {
  const all = app.services.map(
    async (service) => [service.name, await resolveEnvironment(app, service, context)] as const,
  );
  return Object.fromEntries(await Promise.all(all));
}

function appWith(env: string): ReturnType<typeof parseApp> {
  return parseApp(`name: t\nservices:\n  a: { run: x, env: ${env} }\n`, 'holdfast.yaml');
}

test('each source gives its value', async (t) => {
  const context = await surroundings(t, { MAIL: 'from the shell' });
  await writeFile(join(context.folder, 'motd.txt'), 'hello\nworld\n');
  await mkdir(join(context.state.secrets, 'mail'));
  await writeFile(join(context.state.secrets, 'mail', 'password'), '\uFEFFquiet\r\n');
  const app = appWith(
    '{ A: { value: "1" }, B: { from: MAIL }, C: { file: motd.txt }, D: { secret: mail, key: password } }',
  );
  const { a } = await resolveEnvironments(app, context);
  assert.deepEqual(a, { A: '1', B: 'from the shell', C: 'hello\nworld', D: 'quiet' });
});

test('a generated value is made once, kept privately, and the same for a service that refers to it', async (t) => {
  const context = await surroundings(t);
  const app = parseApp(
    'name: t\nservices:\n  a: { run: x, env: { KEY: { generate: 32 } } }\n  b: { run: y, env: { OTHER: { service: a, key: KEY } } }\nroutes: { /: a }\n',
    'holdfast.yaml',
  );
  const first = await resolveEnvironments(app, context);
  const [again, besides] = await Promise.all([
    resolveEnvironments(app, context),
    resolveEnvironments(app, context),
  ]);
  assert.equal(Buffer.from(first['a']?.['KEY'] ?? '', 'base64url').length, 32);
  assert.equal(first['b']?.['OTHER'], first['a']?.['KEY']);
  assert.deepEqual([again, besides], [first, first]);
  assert.equal((await stat(join(context.state.generated, 'a', 'KEY'))).mode & 0o777, 0o600);
});

test('an unavailable value is a user error that names its key in the file', async (t) => {
  const context = await surroundings(t);
  await writeFile(join(context.folder, 'latin1.txt'), 'päss', 'latin1');
  for (const [env, words] of [
    ['{ A: { file: latin1.txt } }', /services\.a\.env\.A.*latin1\.txt is not UTF-8/],
    ['{ A: { from: NOT_SET } }', /services\.a\.env\.A.*NOT_SET/],
    ['{ A: { file: none.txt } }', /services\.a\.env\.A.*none\.txt/],
    ['{ A: { secret: mail, key: password } }', /mail.*password/],
  ] as const)
    await assert.rejects(
      resolveEnvironments(appWith(env), context),
      (error) => error instanceof UserError && words.test(error.message),
    );
});

test('instances find local programs first, and inherit nothing from the shell that might be a secret', async (t) => {
  const context = await surroundings(t, { PATH: '/usr/bin', AWS_SECRET_ACCESS_KEY: 'x', HOME: '/home/ann' });
  const env = baseEnvironment(context);
  assert.deepEqual(Object.keys(env).sort(), ['HOME', 'NODE_COMPILE_CACHE', 'PATH']);
  assert.equal(env['PATH']?.split(':')[0], join(context.folder, 'node_modules', '.bin'));
  assert.ok(env['PATH']?.endsWith(':/usr/bin'));
});

test('the parts of the database URL give way to env, and stay unset for a service that opts out', async (t) => {
  const context = await surroundings(t);
  const databaseUrl = 'mysql://ann:secret@127.0.0.1:3306/shop';
  const endpoints = { routerPort: 80, databaseUrl, readUrl: undefined, ledgerUrls: undefined };
  const variablesWith = async (keys: string): Promise<Record<string, string>> => {
    const app = appWith(`{ DATABASE_NAME: { value: archive } }${keys}`);
    const { all } = await serviceEnvironment(app, app.services[0] ?? assert.fail(), endpoints, context);
    return Object.fromEntries(Object.entries(all).filter(([name]) => name.startsWith('DATABASE_')));
  };
  const always = { DATABASE_URL: databaseUrl, DATABASE_NAME: 'archive' };
  const parts = {
    DATABASE_HOST: '127.0.0.1',
    DATABASE_PORT: '3306',
    DATABASE_USER: 'ann',
    DATABASE_PASSWORD: 'secret',
  };
  assert.deepEqual(await variablesWith(''), { ...always, ...parts });
  assert.deepEqual(await variablesWith(', databaseVariables: url'), always);
});

test('without the SQL proxy, reads lead to the replicas only with staleReads, which replaces only such instances', async (t) => {
  const context = await surroundings(t);
  const endpoints = {
    routerPort: 80,
    databaseUrl: 'mysql://ann:secret@127.0.0.1:1/shop',
    readUrl: 'mysql://ann:secret@127.0.0.1:2/shop',
    sqlProxy: { writes: 3, reads: 4, primary: 5 },
    ledgerUrls: undefined,
  };
  const seen = async (databaseProxy: boolean, staleReads: boolean) => {
    const app = appFromData({
      name: 'shop',
      services: { web: { command: 'serve', databaseProxy } },
      database: { topology: 'replication', staleReads },
    });
    const { all, significant } = await serviceEnvironment(
      app,
      app.services[0] ?? assert.fail(),
      endpoints,
      context,
    );
    return { port: new URL(all['DATABASE_READ_URL'] ?? '').port, significant };
  };
  const direct = await seen(false, false);
  const staleDirect = await seen(false, true);
  const proxied = await seen(true, false);
  const staleProxied = await seen(true, true);
  assert.deepEqual([direct.port, staleDirect.port, proxied.port, staleProxied.port], ['1', '2', '4', '4']);
  assert.notDeepEqual(staleDirect.significant, direct.significant);
  assert.deepEqual(staleProxied.significant, proxied.significant);
});
