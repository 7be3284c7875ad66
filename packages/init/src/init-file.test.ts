import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { App } from '@holdfast/spec';
import { parseApp } from '@holdfast/spec/parse';
import { initFile } from './init-file.ts';
import type { FolderFacts, PackageFacts } from './folder-facts.ts';
import { inSoak } from '@holdfast/testing/soak';

const EMPTY: FolderFacts = { folderName: 'shop', files: [], subfolders: [], migrationFolders: [] };

function packageOf(facts: Partial<PackageFacts>): PackageFacts {
  return { scripts: {}, dependencies: [], ...facts };
}

function init(facts: Partial<FolderFacts>): App {
  return parseApp(initFile({ ...EMPTY, ...facts }), 'holdfast.yaml');
}

function commands(app: App): Record<string, string | undefined> {
  return Object.fromEntries(app.services.map(({ name, run }) => [name, run]));
}

/** Enables every example, by removing each `#` that directly precedes a key. */
function withExamples(text: string): string {
  return text.replace(/^( *)#(?=\S| {2})/gm, '$1');
}

test("a service is built from its own folder's Dockerfile, or else from that of the root", () => {
  const subfolders = [
    { path: 'apps/api', files: ['server.js', 'Containerfile'] },
    { path: 'apps/web', files: ['server.js'] },
  ];
  const contexts = (files: string[]): object =>
    Object.fromEntries(init({ files, subfolders }).services.map(({ name, build }) => [name, build?.context]));
  assert.deepEqual(contexts(['Dockerfile']), { api: './apps/api', web: '.' });
  assert.deepEqual(contexts([]), { api: './apps/api', web: undefined });
});

test('a plain start script is run without npm', () => {
  const scripts = { start: 'node --enable-source-maps server.js' };
  const app = init({ files: ['server.js'], package: packageOf({ scripts }) });
  assert.deepEqual(commands(app), { shop: 'node --enable-source-maps server.js' });
});

test('no command names a file that does not exist', () => {
  assert.match(commands(init({}))['shop'] ?? '', /^echo Put the start command/);
  const unbuilt = packageOf({ scripts: { start: 'node dist/main.js' } });
  assert.deepEqual(commands(init({ package: unbuilt })), { shop: 'npm start' });
  assert.match(
    commands(init({ texts: { 'pom.xml': 'spring-boot' } }))['shop'] ?? '',
    / mvn spring-boot:run$/,
  );
  const rails = init({ files: ['config.ru'], texts: { Gemfile: 'gem "rails"' } });
  assert.match(commands(rails)['shop'] ?? '', /^bundle exec rails server/);
});

test('a start script that needs a shell or a package is left to npm', () => {
  for (const start of [
    'next start',
    'npm run build && node server.js',
    'node $FILE',
    'node a.js | tee log',
  ]) {
    const app = init({ package: packageOf({ scripts: { start } }) });
    assert.deepEqual(commands(app), { shop: 'npm start' });
  }
  const app = init({ package: packageOf({ scripts: { start: 'node a.js', prestart: 'tsc' } }) });
  assert.deepEqual(commands(app), { shop: 'npm start' });
});

test('without a start script the main file, then a usual entry file is run', () => {
  const files = ['server.js', 'main.ts', 'lib.js'];
  assert.deepEqual(commands(init({ files, package: packageOf({ main: './lib.js' }) })), {
    shop: 'node lib.js',
  });
  assert.deepEqual(commands(init({ files, package: packageOf({ main: 'gone.js' }) })), {
    shop: 'node main.ts',
  });
  assert.deepEqual(commands(init({ files: ['server.js'] })), { shop: 'node server.js' });
});

test('several folders with programs become services, and the likely frontend gets /', () => {
  const app = init({
    subfolders: [
      { path: 'login', files: ['main.ts'] },
      { path: 'mail', files: [], package: packageOf({ scripts: { start: 'node .' } }) },
      { path: 'services/web', files: ['index.js'] },
      { path: 'test', files: ['index.js'] },
      { path: 'pictures', files: ['cat.png'] },
    ],
  });
  assert.deepEqual(commands(app), {
    web: 'node services/web/index.js',
    login: 'node login/main.ts',
    mail: 'npm --prefix mail start',
  });
  assert.deepEqual(Object.fromEntries(app.routes.map(({ path, service }) => [path, service])), {
    '/login': 'login',
    '/mail': 'mail',
    '/': 'web',
  });
});

test('the modules of a program with its own start command are not services', () => {
  const subfolders = ['models', 'routes'].map((path) => ({ path, files: ['index.js'] }));
  assert.deepEqual(commands(init({ files: ['server.js'], subfolders })), { shop: 'node server.js' });
});

test('a MariaDB client dependency adds a database', () => {
  for (const client of ['mysql2', 'mariadb', '@prisma/client']) {
    const app = init({ package: packageOf({ dependencies: ['hono', client] }) });
    assert.equal(app.database?.topology, 'single', client);
  }
  assert.equal(init({ package: packageOf({ dependencies: ['@prisma/client', 'pg'] }) }).database, undefined);
  assert.equal(init({}).database, undefined);
});

test('a migrations folder adds migrations and a database', () => {
  const app = init({ migrationFolders: ['db/migrations', 'sql'] });
  assert.deepEqual(app.migrations, { path: './db/migrations' });
  assert.equal(app.database?.topology, 'single');
});

test('a framework is started and migrated by its own commands, whatever else is there', () => {
  const subfolders = [{ path: 'shop', files: ['wsgi.py', 'settings.py'] }];
  const texts = { 'requirements.txt': 'Django==5.2\ngunicorn\nmysqlclient\n' };
  const assets = packageOf({ scripts: { start: 'vite' } });
  const app = init({ files: ['manage.py'], subfolders, texts, package: assets });
  assert.deepEqual(commands(app), { shop: 'gunicorn shop.wsgi --bind $HOST:$PORT' });
  assert.equal(app.services[0]?.health.ready, '/admin/login/');
  assert.deepEqual([app.migrations?.run, app.database?.topology], ['python3 manage.py migrate', 'single']);
  const alone = init({ files: ['manage.py'] });
  assert.deepEqual(commands(alone), { shop: 'python3 manage.py runserver $HOST:$PORT --noreload' });
  assert.deepEqual([alone.migrations, alone.database], [undefined, undefined], 'SQLite');

  const project =
    '<artifactId>spring-boot-starter-actuator</artifactId><artifactId>mariadb-java-client</artifactId>';
  const [spring] = init({
    texts: { 'pom.xml': project },
    subfolders: [{ path: 'target', files: ['a.jar'] }],
  }).services;
  assert.match(spring?.run ?? '', /jdbc:mariadb:.* java -jar target\/\*\.jar .*--server\.port=\$PORT$/);
  assert.equal(spring?.health.ready, '/actuator/health');
  const rails = init({
    files: ['config.ru'],
    subfolders: [{ path: 'bin', files: ['rails'] }],
    texts: { Gemfile: 'gem "rails", "~> 8.0"\ngem "trilogy"\n' },
  });
  assert.deepEqual([rails.services[0]?.health.ready, rails.migrations?.run], ['/up', 'bin/rails db:migrate']);
  const prisma = packageOf({ scripts: { start: 'node a.js' }, dependencies: ['@prisma/client'] });
  const schema = [{ path: 'prisma', files: ['schema.prisma'] }];
  assert.equal(init({ package: prisma, subfolders: schema }).migrations?.run, 'npx prisma migrate deploy');
});

test('a Procfile says which processes there are', () => {
  const Procfile =
    'web: bin/start --port $PORT\nrelease: ./migrate\r\nmail-queue: node mail.js # "x"\n# no\n';
  const app = init({ files: ['server.js'], texts: { Procfile, Pipfile: 'pymysql = "*"' } });
  assert.deepEqual(commands(app), { web: 'bin/start --port $PORT', 'mail-queue': 'node mail.js # "x"' });
  assert.deepEqual(
    [app.services[1]?.isWorker, app.routes, app.migrations?.run],
    [true, [{ path: '/', service: 'web' }], './migrate'],
  );
});

test('a process that schedules work has one instance, also during a release', () => {
  const alone = (facts: Partial<FolderFacts>): string[] =>
    init(facts)
      .services.filter(({ instances, strategy }) => instances.max === 1 && strategy === 'recreate')
      .map(({ name }) => name);
  const Procfile = 'web: gunicorn app\nclock: python clock.py\ncelery_worker: celery -A app worker -B\n';
  assert.deepEqual(alone({ texts: { Procfile, 'requirements.txt': 'APScheduler' } }), [
    'clock',
    'celery-worker',
  ]);
  const withCron = packageOf({ dependencies: ['node-cron'] });
  assert.deepEqual(alone({ files: ['server.js'], package: withCron }), ['shop']);
  assert.deepEqual(alone({ texts: { 'pom.xml': 'spring-boot' }, hasScheduledMethods: true }), ['shop']);
  const subfolders = [
    { path: 'web', files: ['server.js'] },
    { path: 'mail', files: ['server.js'], package: withCron },
    { path: 'scheduler', files: ['index.js'] },
  ];
  assert.deepEqual(alone({ subfolders }), ['mail', 'scheduler']);
  assert.deepEqual(alone({ files: ['server.js'] }), []);
});

test('the name comes from the package without its scope, else from the folder', () => {
  assert.equal(init({ package: packageOf({ name: '@acme/Web_Shop' }) }).name, 'web-shop');
  assert.equal(init({ folderName: 'Größe & Gewicht 2' }).name, 'gro-e-gewicht-2');
  assert.equal(init({ folderName: '日本' }).name, 'app');
  assert.equal(init({ folderName: 'database' }).services[0]?.name, 'app');
  assert.equal(init({ folderName: 'mysql', migrationFolders: ['sql'] }).name, 'app-mysql');
});

test('a command that looks like a number or a boolean stays text', () => {
  for (const command of ['.0', '.5e3', '.inf', 'on', '...', './run 1'])
    assert.deepEqual(commands(init({ texts: { Procfile: `web: ${command}` } })), { web: command });
});

const odd = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.string(),
  fc.constantFrom(
    'true',
    'null',
    'no',
    '..',
    '-x',
    'a'.repeat(90),
    'x: y',
    '#',
    '`',
    'constructor',
    '__proto__',
  ),
  fc.constantFrom(
    'web',
    'Web',
    'login',
    'my folder',
    "it's",
    '1',
    'mysql',
    'sys',
    'src',
    'router',
    'database',
    'login-2',
  ),
);
const somePackage = fc.record(
  {
    name: odd,
    main: odd,
    scripts: fc.oneof(fc.record({ start: odd }), fc.constant({ start: 'node a.js' }), fc.constant({})),
    dependencies: fc.subarray(['mysql2', 'pg', 'prisma', 'hono']),
  },
  { requiredKeys: ['scripts', 'dependencies'] },
);
const someFiles = fc.subarray(['main.ts', 'index.js', 'package.json', 'README.md']);
const someFacts = fc.record(
  {
    folderName: odd,
    files: someFiles,
    package: somePackage,
    subfolders: fc.array(
      fc.record({ path: odd, files: someFiles, package: somePackage }, { requiredKeys: ['path', 'files'] }),
    ),
    migrationFolders: fc.array(odd, { maxLength: 2 }),
    texts: fc.record(
      { Procfile: odd.map((command) => `web: ${command}\nrouter: x\nclock: ${command}`), 'pom.xml': odd },
      { requiredKeys: [] },
    ),
  },
  { requiredKeys: ['folderName', 'files', 'subfolders', 'migrationFolders'] },
);

test('the generated file is valid, also with every example enabled', async () => {
  await fc.assert(
    fc.property(someFacts, (facts) => {
      const text = initFile(facts);
      parseApp(text, 'holdfast.yaml');
      const app = parseApp(withExamples(text), 'holdfast.yaml');
      assert.equal(app.services[0]?.stateful?.idle, 15 * 60_000);
      assert.deepEqual(app.services[0].env['TOKEN_KEY'], { kind: 'generate', bytes: 32 });
      assert.ok(app.database && app.migrations);
    }),
    { numRuns: inSoak(1_500, 100) },
  );
});
