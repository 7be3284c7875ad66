import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { stringify } from 'yaml';
import { UserError } from '@holdfast/base';
import { shellWord } from '@holdfast/base/text';
import { parseApp } from '@holdfast/spec/parse';
import { inSoak } from '@holdfast/testing/soak';
import {
  awaiting,
  BUILT,
  DB,
  DOCKERFILE,
  FOR_A_MACHINE,
  project,
  secret,
  translate,
  WEB,
} from '../../test/compose-projects.ts';
import { composeFile } from './compose-file.ts';
import { interpolate } from './project/interpolate.ts';
import { readable } from './project/placeholder.ts';
import { loadProject } from './project/load-project.ts';
import { splitWords } from './shell-words.ts';

function sample(name: string): string {
  return readFileSync(new URL(`samples/${name}.yaml`, import.meta.url), 'utf8');
}

const ALONE = { instances: { min: 1, max: 1 }, strategy: 'recreate' };
const DATABASE_ADDRESS = { template: '${DATABASE_HOST}:${DATABASE_PORT}' };

test('WordPress gets its port, volume, file and database account', async () => {
  const { at, said } = await translate({ 'docker-compose.yml': sample('wordpress'), 'uploads.ini': '' });
  assert.deepEqual(at('services'), {
    wordpress: {
      image: 'wordpress:6-apache',
      runAsRoot: true,
      port: 80,
      health: { tcp: true, start: '300s' },
      env: {
        WORDPRESS_DB_HOST: { value: 'db' },
        WORDPRESS_DB_USER: { value: 'exampleuser' },
        WORDPRESS_DB_PASSWORD: secret('WORDPRESS_DB_PASSWORD'),
        WORDPRESS_DB_NAME: { value: 'exampledb' },
      },
      databaseVariables: 'none',
      files: { '/usr/local/etc/php/conf.d/uploads.ini': { file: './uploads.ini' } },
      volumes: { wordpress: { path: '/var/www/html' } },
      changesSchema: true,
      ...ALONE,
    },
  });
  assert.deepEqual(at('database'), {
    topology: 'single',
    name: 'exampledb',
    hostNames: ['db'],
    logins: { exampleuser: secret('DATABASE_EXAMPLEUSER_PASSWORD') },
  });
  assert.match(said, /--default-authentication-plugin is left out/);
});

test("Gitea keeps its SSH port, and a driver that has the database service's name", async () => {
  const { at, said } = await translate({
    'compose.yml': sample('gitea'),
    'gitea/app.ini': '',
    '.env': 'GITEA_VERSION=1.20\r\n',
  });
  assert.equal(at('services.server.image'), 'docker.gitea.com/gitea:1.20');
  assert.deepEqual([at('services.server.port'), at('router.port')], [3000, 3000]);
  assert.deepEqual(at('services.server.ports'), { ssh: { port: 22, publish: 222 } });
  assert.deepEqual(at('services.server.env.GITEA__database__DB_TYPE'), { value: 'mysql' });
  assert.deepEqual(at('services.server.env.GITEA__database__HOST'), { value: 'mysql:3306' });
  assert.deepEqual(at('services.server.env.GITEA__mailer__PASSWD'), secret('GITEA__mailer__PASSWD'));
  assert.match(
    said,
    /without the contents of \.\/gitea; .* volume import gitea .*\n.*\/etc\/localtime is left out/,
  );
});

test('only the services that used the database get an account', async () => {
  const { at, said } = await translate(
    project({
      web: { ...WEB, environment: { DB_HOST: 'db' } },
      api: { ...WEB, environment: { DATABASE_URL: 'mysql://ann:hunter2@db/shop' } },
      worker: { image: 'a/worker', depends_on: ['db'] },
      cache: { image: 'redis:7', depends_on: ['db'] },
      pdf: { image: 'a/pdf' },
      db: DB,
    }),
  );
  const without = ['web', 'api', 'worker', 'cache', 'pdf'].filter(
    (name) => at(`services.${name}.databaseAccount`) === false,
  );
  assert.deepEqual(without, ['cache', 'pdf']);
  assert.match(said, /services.pdf: shows no use of the database/);
});

test('a key is kept out of the file under any name', async () => {
  const environment = { SENTRY: '${SENTRY}', LICENCE: '${LICENCE}', TZ: '${TZ}' };
  const { at } = await translate({
    ...project({ web: { ...WEB, environment } }),
    '.env': 'SENTRY=https://hunter2a91c04e7b55d@errors.example/1\nLICENCE=hunter2\nTZ=Europe/Berlin\n',
  });
  assert.deepEqual(at('services.web.env'), {
    SENTRY: secret('SENTRY'),
    LICENCE: secret('LICENCE'),
    TZ: { value: 'Europe/Berlin' },
  });
});

test('a scheduler runs once, even with replicas or a port', async () => {
  const scaled = (command: string): object => ({ image: 'a/app', command, deploy: { replicas: 3 } });
  const { at, said } = await translate(
    project({
      tasks: scaled('celery -A shop worker -B'),
      queue: scaled('celery -A shop worker --without-heartbeat'),
      scheduler: WEB,
    }),
  );
  const instancesOf = (name: string): object => ({
    instances: at(`services.${name}.instances`),
    strategy: at(`services.${name}.strategy`),
  });
  assert.deepEqual(['tasks', 'scheduler', 'queue'].map(instancesOf), [
    ALONE,
    ALONE,
    { instances: { min: 3 }, strategy: undefined },
  ]);
  assert.match(said, /services.tasks: has 1 instance instead of 3/);
});

test("Nextcloud's env file is passed on, and Redis runs alone", async () => {
  const { at, said } = await translate({
    'compose.yaml': sample('nextcloud'),
    'compose.override.yaml': stringify({ services: { app: awaiting('redis') } }),
    'db.env': 'MYSQL_PASSWORD=hunter2\nMYSQL_DATABASE=cloud\nMYSQL_USER=cloud\nTZ=UTC\n',
  });
  assert.deepEqual(at('services.app.envFrom'), [{ file: 'db.env' }]);
  assert.deepEqual(at('services.app.env'), {
    MYSQL_HOST: { value: 'db' },
    REDIS_HOST: { value: 'redis' },
    REDIS_HOST_PORT: { value: '6379' },
    REDIS_HOST_PASSWORD: secret('REDIS_HOST_PASSWORD'),
  });
  assert.deepEqual(at('services.redis'), {
    image: 'redis:alpine',
    command: 'docker-entrypoint.sh redis-server --requirepass "${REDIS_PASSWORD}"',
    runAsRoot: true,
    port: 6379,
    hostNames: ['redis'],
    protocol: 'tcp',
    health: { command: 'redis-cli -a "${REDIS_PASSWORD}" ping', start: '300s', timeout: '30s' },
    volumes: { 'redis-data': { path: '/data' } },
    env: { REDIS_PASSWORD: secret('REDIS_PASSWORD') },
    databaseAccount: false,
    ...ALONE,
  });
  assert.deepEqual([at('services.cron.command'), at('services.cron.port')], ['/cron.sh', 'none']);
  assert.deepEqual(at('database.settings'), { time_zone: 'UTC', transaction_isolation: 'READ-COMMITTED' });
  assert.match(said, /binlog_format: left out/);
});

test('a Laravel application shares its anchors and its image with the worker', async () => {
  const Dockerfile = 'FROM php:8 AS base\nUSER 33\nFROM base AS production\nFROM base AS dev\nUSER root\n';
  const { at, said, builds } = await translate({
    'compose.yaml': sample('laravel'),
    'compose.override.yaml': stringify({ services: { migrate: awaiting('laravel.test') } }),
    Dockerfile,
    artisan: '',
  });
  assert.deepEqual(builds, [
    'docker build --tag shop-laravel-test:1 --build-arg PHP_VERSION=8.3 --build-arg COMPOSER_TOKEN --target production .',
  ]);
  assert.deepEqual(at('services.laravel-test.health'), {
    command: 'curl -f http://localhost:"${PORT}"/up || exit 1',
    start: '300s',
    timeout: '30s',
  });
  const worker = ['image', 'args', 'user', 'stop', 'dependsOn', 'instances', 'resources'];
  assert.deepEqual(
    worker.map((key) => at(`services.worker.${key}`)),
    [
      'shop-laravel-test:1',
      ['php', 'artisan', 'queue:work', '--tries=3'],
      33,
      '90s',
      ['redis'],
      { min: 2 },
      { limits: { cpu: '0.5', memory: '512Mi' } },
    ],
  );
  assert.deepEqual(
    ['REDIS_URL', 'DB_PORT', 'DB_CONNECTION', 'PRICE', 'APP_KEY'].map((name) =>
      at(`services.worker.env.${name}`),
    ),
    [secret('REDIS_URL'), { value: '3306' }, { value: 'mariadb' }, { value: '5$' }, secret('APP_KEY')],
  );
  for (const part of [
    'services.migrate:',
    'services.mailpit:',
    '5353',
    '${DOMAIN} is empty',
    'redis_data.driver',
    '/var/www/html is left',
  ])
    assert.ok(said.includes(part), part);
});

test('a build without secret arguments is left to deploy', async () => {
  const { at, builds } = await translate({
    'compose.yaml':
      'services:\n  web:\n    build: { context: ., target: live, args: [NODE=24] }\n    ports: ["3000"]\n',
    Dockerfile: 'FROM node AS live\n',
  });
  assert.deepEqual(
    [at('services.web.build'), at('services.web.image'), builds],
    [{ context: '.', target: 'live', args: { NODE: '24' } }, undefined, []],
  );
});

test('no command is written for a script or a Dockerfile that does not exist', async () => {
  const { at, said, builds } = await translate({ 'compose.yaml': sample('laravel') });
  assert.deepEqual(
    [at('services.laravel-test.run'), at('services.worker.run'), builds],
    [undefined, undefined, []],
  );
  assert.match(said, /Dockerfile does not exist/);
});

test("for a machine, URLs and connection strings use Holdfast's variables, and Rails gets its scheme", async () => {
  const environment = {
    A: 'jdbc:mysql://db:3306/shop?ssl=false',
    B: 'mysql+pymysql://shop:hunter2@db/shop',
    C: 'shop:hunter2@tcp(db:3306)/shop?parseTime=true',
    E: 'Server=far.example;Password=hunter2;',
    F: 'https://db.example/db:3306',
    DB_PASSWORD_FILE: '/run/secrets/db',
    DB_HOST: 'db',
  };
  const { at } = await translate({
    ...project({ web: { ...BUILT, environment }, db: { image: 'mariadb' } }),
    ...FOR_A_MACHINE,
    Gemfile: "gem 'mysql2'",
  });
  const account = '${DATABASE_USER}:${DATABASE_PASSWORD}';
  const server = DATABASE_ADDRESS.template;
  assert.deepEqual(at('services.web.env'), {
    A: { template: `jdbc:mysql://${server}/\${DATABASE_NAME}?ssl=false` },
    B: { template: `mysql+pymysql://${account}@${server}/\${DATABASE_NAME}` },
    C: { template: `${account}@tcp(${server})/\${DATABASE_NAME}?parseTime=true` },
    E: secret('E'),
    F: { value: environment.F },
    DB_PASSWORD: { variable: 'DATABASE_PASSWORD' },
    DB_HOST: { variable: 'DATABASE_HOST' },
    DATABASE_URL: { template: `mysql2://${account}@${server}/\${DATABASE_NAME}` },
  });
});

test('an override file merges maps and mounts, replaces commands, and obeys its tags', async () => {
  const { at, said } = await translate({
    'compose.yaml': `services:
      web: { image: a/web, command: a b, user: '5', ports: ['81:80'], environment: [A=1, B=1], volumes: ['one:/data'] }`,
    'compose.override.yaml': `services:
      web: { command: [c], user: !reset null, ports: !override ['9000:90'], environment: { B: 1.10 }, volumes: ['two:/data'] }`,
    'compose.prod.yaml': '',
  });
  assert.deepEqual(
    ['args', 'user', 'port', 'ports', 'env', 'volumes'].map((key) => at(`services.web.${key}`)),
    [['c'], undefined, 90, undefined, { A: { value: '1' }, B: { value: '1.1' } }, { two: { path: '/data' } }],
  );
  assert.match(said, /compose.prod.yaml: not read/);
});

test("a Compose file with only a database leaves the service to the folder's own program", async () => {
  const { at } = await translate({ ...project({ db: { image: 'mysql:8' } }), 'server.js': '' });
  assert.deepEqual(
    [at('services'), at('database')],
    [{ shop: { run: 'node server.js' } }, { topology: 'single' }],
  );
});

test('a byte order mark, other line endings and UTF-16 change nothing', async () => {
  const windows = `\uFEFF${sample('gitea').replaceAll('\n', '\r\n')}`;
  const { text } = await translate({ 'compose.yaml': sample('gitea') });
  for (const content of [windows, windows.replaceAll('\n', ''), Buffer.from(windows, 'utf16le')])
    assert.equal((await translate({ 'compose.yaml': content })).text, text);
});

test('an invalid file is refused with its place, and without its text', async () => {
  const refusals = {
    'services:\n  a: "hunter2\n  b: [': /compose.yaml:\d+:\d+ .*--no-compose/,
    'services: { a: { ports: hunter2 } }': /services.a.ports does not have the form/,
    'services: { a: { extends: a } }': /services.a includes or extends itself/,
    'services: { a: { extends: b } }': /extends b, which compose.yaml does not have/,
    'include: [compose.yaml]': /includes or extends itself/,
    'include: [none.yaml]': /compose.yaml refers to none.yaml, which does not exist/,
    'include: ["https://a:hunter2@git.example/a"]': /a remote file/,
    'services: *nowhere': /has no anchor/,
    'services: &a { a: *a }': /cannot be expanded/,
  };
  for (const [text, message] of Object.entries(refusals))
    await assert.rejects(
      translate({ 'compose.yaml': text }),
      (error) =>
        error instanceof UserError && message.test(error.message) && !error.message.includes('hunter2'),
    );
});

test('variables that multiply are refused in every file that expands them', async () => {
  const doubling = (name: string): string => `${name}=hunter2\n${`${name}=$${name}$${name}\n`.repeat(40)}`;
  const web = (more: string): string => `services: { web: { image: web, ${more} } }`;
  const projects = {
    '.env': { '.env': doubling('A'), 'compose.yaml': web('') },
    'web.env': { 'web.env': doubling('TOKEN'), 'compose.yaml': web('env_file: web.env') },
    'compose.yaml': { '.env': `A=${'a'.repeat(1e5)}`, 'compose.yaml': web(`command: ${'$A'.repeat(1e4)}`) },
  };
  for (const [file, files] of Object.entries(projects))
    await assert.rejects(translate(files), {
      message: new RegExp(`^${file}: a value that uses \\$\\{\\w+\\} expands to more than 256 KiB`),
    });
});

test('the last service in a chain of extends wins, even if it repeats the value of the first', async () => {
  const own = (value: string): object => ({
    environment: { MODE: value },
    build: { context: '.', args: { MODE: value } },
    volumes: [`./${value}:/data`],
  });
  const text = stringify({
    services: {
      first: own('one'),
      second: { extends: 'first', ...own('two') },
      last: { extends: 'second', ...own('one') },
    },
  });
  const loaded = await loadProject({
    folder: '/shop',
    shell: {},
    read: (path) => Promise.resolve(path === 'compose.yaml' ? text : undefined),
  });
  const { environment, build, volumes } = loaded?.compose.services?.['last'] ?? {};
  assert.deepEqual(
    [environment, build?.args, volumes?.map(({ source }) => source)],
    [{ MODE: 'one' }, { MODE: 'one' }, ['./one']],
  );
});

test("variables are interpolated by Compose's rules", () => {
  const text = '$A ${EMPTY:-x} ${EMPTY-x} ${NO:-${A}} ${A:+y} ${NO+y} $$A ${NO} ${NO:?e} ${TOKEN}';
  assert.equal(
    readable(interpolate(text, (name) => ({ A: 'a', EMPTY: '', TOKEN: 't' })[name], '.env')),
    'a x  a y  $A ${NO} ${NO} ${TOKEN}',
  );
});

test('quoted words are split into the same words', async () => {
  const words = fc.array(fc.string());
  await fc.assert(
    fc.property(words, (all) => assert.deepEqual(splitWords(all.map(shellWord).join(' ')), all)),
  );
});

test('no other database leads to the live one, on a machine either', async () => {
  const environment = {
    URL: 'mysql://ann:hunter2@db/shop',
    DB_TEST_DATABASE: 'other',
    DB_HOST: 'db',
    TEST_URL: 'mysql://t@db/other',
  };
  const { at } = await translate({
    ...project({ db: DB, web: { ...BUILT, environment } }),
    ...FOR_A_MACHINE,
  });
  assert.deepEqual(
    ['DB_TEST_DATABASE', 'TEST_URL'].map((key) => at(`services.web.env.${key}`)),
    [
      { value: 'other' },
      { template: `mysql://\${DATABASE_USER}:\${DATABASE_PASSWORD}@${DATABASE_ADDRESS.template}/other` },
    ],
  );
  assert.deepEqual(at('services.web.databases'), ['shop', 'other']);
});

test('a service keeps its own DATABASE_URL, whatever it leads to', async () => {
  const url = 'postgres://other.example/blog';
  const { at } = await translate(project({ db: DB, blog: { ...WEB, environment: { DATABASE_URL: url } } }));
  assert.deepEqual(at('services.blog.env'), { DATABASE_URL: { value: url } });
});

test("Holdfast's variables do not replace those of another server in an env file", async () => {
  const { at } = await translate({
    ...project({ web: { ...WEB, env_file: 'a.env' }, db: DB }),
    'a.env': 'DATABASE_HOST=far.example',
  });
  assert.deepEqual(
    [at('services.web.env'), at('services.web.databaseVariables')],
    [{ DATABASE_HOST: secret('DATABASE_HOST') }, 'none'],
  );
});

test('a login that is partly in the code is not rewritten, although the project could run on a machine', async () => {
  const web = { ...BUILT, environment: ['DB_HOST=db', 'DB_PASSWORD=hunter2'] };
  const { at } = await translate({ ...project({ web, db: DB }), ...FOR_A_MACHINE });
  assert.deepEqual(at('services.web.env'), { DB_HOST: { value: 'db' }, DB_PASSWORD: secret('DB_PASSWORD') });
});

test('commands and mounted files keep their host names, and each HTTP port stays published', async () => {
  const { at, said } = await translate({
    ...project({
      proxy: { image: 'nginx', ports: ['80:80'], volumes: ['./conf:/etc/nginx/conf.d'] },
      my_app: {
        image: 'a/app',
        command: 'wait-for sql:3307 -- app',
        environment: { MAIL_HOST: 'mail', 'Mail:Password': 'hunter2' },
      },
      admin: { image: 'adminer', ports: ['8080:8080'] },
      mail: { image: 'a/mail', profiles: ['dev'] },
      db: { ...DB, container_name: 'sql', command: '--port=3307' },
    }),
    'conf/a.conf': 'proxy_pass http://my_app:4000;\n',
  });
  assert.deepEqual(at('services.proxy.files'), { '/etc/nginx/conf.d/a.conf': { file: 'conf/a.conf' } });
  assert.deepEqual(
    ['port', 'hostNames', 'args', 'env.Mail:Password'].map((key) => at(`services.my-app.${key}`)),
    [4000, ['my_app'], ['wait-for', 'sql:3307', '--', 'app'], secret('Mail-58-Password')],
  );
  assert.deepEqual(
    [at('database.hostNames'), at('database.hostPort'), at('services.admin.publish')],
    [['db', 'sql'], 3307, 8080],
  );
  assert.match(said, /MAIL_HOST: the host mail no longer exists/);
});

test('containers that run once become the migration in their order, unless they may replace data', async () => {
  const { image } = WEB;
  const { at, said } = await translate(
    project({
      web: { ...WEB, depends_on: { second: { condition: 'service_completed_successfully' } } },
      second: { image, command: 'app update', depends_on: ['first'] },
      first: { image, command: 'app migrate', environment: { DB_HOST: 'db' } },
      demo: { image, command: 'sh -c "app migrate:fresh && echo done"' },
      mailer: { image, command: 'sh -c "app migrate && app send"' },
      db: DB,
    }),
  );
  assert.deepEqual(at('migrations'), {
    run: 'DB_HOST=db app migrate && app update',
    service: 'web',
  });
  assert.deepEqual(Object.keys(at('services') as object), ['web', 'mailer']);
  assert.match(
    said,
    /demo: left out, because it runs once and may replace data[^]*mailer.restart: Holdfast restarts it/,
  );
});

test('a service gets what its image and its Dockerfile declare', async () => {
  const { at, said } = await translate(
    {
      ...project({
        web: { build: { args: ['TAG=2'] } },
        other: { ...WEB, ...awaiting('web') },
        db: { ...DB, image: 'a/store' },
      }),
      Dockerfile: 'ARG TAG=1\nFROM a/base:$TAG\nENV DB_HOST db\nHEALTHCHECK --timeout=7s \\\n CMD check\n',
    },
    {
      'a/base:2': {
        User: '7',
        ExposedPorts: { '22/tcp': {}, '81/tcp': {} },
        Volumes: { '/files': {} },
        Env: ['PATH=/bin'],
      },
      'a/store': { ExposedPorts: { '3306/tcp': {} } },
    },
  );
  assert.deepEqual(
    ['user', 'port', 'volumes', 'env', 'health'].map((key) => at(`services.web.${key}`)),
    [
      7,
      81,
      { 'web-files': { path: '/files' } },
      undefined,
      { command: 'check', start: '300s', timeout: '7s' },
    ],
  );
  assert.deepEqual(said.match(/\S+ may declare/g), ['a/web may declare']);
});

test("the server's options come from its option files and its command", async () => {
  const { at } = await translate({
    ...project({
      web: WEB,
      db: {
        ...DB,
        command: '--max-connections 50 --skip-innodb-strict-mode --innodb-buffer-pool-size=1GB',
        volumes: ['./my.cnf:/etc/mysql/my.cnf'],
      },
    }),
    'my.cnf': '[client]\nconnect_timeout=1\n[mysqld]\nmax_connections = 30\nsql_mode = "" # lax\n',
  });
  assert.deepEqual(
    [at('database.memory'), at('database.settings')],
    ['1024Mi', { max_connections: '50', sql_mode: '', innodb_strict_mode: 'OFF' }],
  );
});

test('each secret keeps its value, also where two have the same name or an env file expands it', async () => {
  const { at, secrets } = await translate({
    ...project({ a: { ...WEB, environment: ['TOKEN=a-${TOKEN}'] }, b: { ...WEB, env_file: 'b.env' } }),
    '.env': 'TOKEN=hunter2#1',
    'b.env': 'TOKEN="b-$TOKEN"',
  });
  assert.deepEqual(
    ['a', 'b'].map((service) => secrets.get(String(at(`services.${service}.env.TOKEN.key`)))),
    ['a-hunter2#1', 'b-hunter2#1'],
  );
});

const name = fc.constantFrom(
  'web',
  'db',
  'redis',
  'router',
  'A_b',
  '1',
  'constructor',
  'x\ny',
  'a'.repeat(60),
);
const word = fc.oneof(
  name,
  fc.string(),
  fc.constantFrom(
    '80',
    '0:0',
    '99999',
    '${X}',
    'a:/b',
    './a:/b:ro',
    '/',
    '1m',
    'db:3306',
    'redis://redis',
    '--a=b',
  ),
);
const words = fc.array(word, { maxLength: 3 });
const someService = fc.record(
  {
    image: fc.oneof(word, fc.constantFrom('mariadb', 'redis', 'wordpress')),
    build: word,
    command: fc.oneof(word, words),
    entrypoint: word,
    ports: words,
    volumes: words,
    depends_on: fc.array(name, { maxLength: 2 }),
    environment: fc.dictionary(fc.oneof(word, fc.constantFrom('DB_HOST', 'PORT', 'MYSQL_DATABASE')), word, {
      maxKeys: 3,
    }),
    healthcheck: fc.record({ test: word, interval: word }),
    user: word,
    working_dir: word,
    stop_signal: word,
    scale: word,
    mem_limit: word,
  },
  { requiredKeys: ['image'] },
);

test('whatever the Compose file says, the result is valid', async () => {
  const folder = { folderName: 'shop', files: [], subfolders: [], migrationFolders: [] };
  const nothing = {
    images: new Map(),
    unread: [],
    paths: new Map(),
    envFiles: new Map(),
    dockerfiles: new Map(),
    sources: new Map(),
    flywayFiles: new Map(),
    folders: new Map(),
    ignoredFiles: new Set<string>(),
  };
  await fc.assert(
    fc.property(fc.dictionary(name, someService, { maxKeys: 3 }), async (services) => {
      const read = async (path: string): Promise<string | undefined> =>
        path === 'compose.yaml' ? JSON.stringify({ services }) : undefined;
      const loaded = await loadProject({ folder: '/shop', shell: {}, read });
      assert.ok(loaded);
      const { text } = composeFile({ ...nothing, ...loaded }, folder);
      assert.equal(parseApp(text, 'holdfast.yaml').name, 'shop');
      assert.doesNotMatch(text, /\uFDD0/);
    }),
    { numRuns: inSoak(500, 30) },
  );
});

test('an application that has the database only in its code keeps each of its logins', async () => {
  const { at, secrets } = await translate({
    ...project({
      web: WEB,
      db: {
        image: 'mysql',
        environment: { MYSQL_ALLOW_EMPTY_PASSWORD: 'yes', TZ: 'Europe/Rome' },
        volumes: ['./a.sql:/docker-entrypoint-initdb.d/a.sql'],
      },
    }),
    'a.sql':
      "CREATE DATABASE IF NOT EXISTS `orders`;\nCREATE USER 'bob'@'%' IDENTIFIED WITH mysql_native_password BY 'hunter2';",
  });
  assert.deepEqual(
    ['name', 'logins', 'settings'].map((key) => at(`database.${key}`)),
    ['orders', { root: {}, bob: secret('DATABASE_BOB_PASSWORD') }, { time_zone: 'Europe/Rome' }],
  );
  assert.deepEqual(
    [secrets.get('DATABASE_BOB_PASSWORD'), at('services.web.changesSchema')],
    ['hunter2', true],
  );
});

test('a file of another name is read if it is the only one or .env names it, and offered otherwise', async () => {
  const live = stringify({ services: { live: WEB } });
  const dev = stringify({ services: { dev: WEB } });
  const both = { 'compose.live.yaml': live, 'docker-compose.dev.yml': dev };
  for (const files of [{ 'compose.live.yaml': live }, { ...both, '.env': 'COMPOSE_FILE=compose.live.yaml' }])
    assert.deepEqual((await translate(files)).at('routes'), { '/': 'live' });
  await assert.rejects(
    translate(both),
    /COMPOSE_FILE=compose.live.yaml\n.*COMPOSE_FILE=docker-compose.dev.yml/,
  );
});

test('for a machine, variables override the address and the account in a .env beside the code', async () => {
  const { at } = await translate({
    ...project({ web: BUILT, db: DB }),
    ...FOR_A_MACHINE,
    '.env':
      'DB_HOST=DB.\nDB_PORT=3306\nDB=shop\nDB_USER=ann\nDB_PASSWORD=hunter2\nMAIL_KEY=hunter2\nCOPY=${MAIL_KEY}\n',
  });
  assert.deepEqual(at('services.web.envFrom'), [{ file: '.env' }]);
  assert.deepEqual(at('services.web.env'), {
    DB_HOST: { variable: 'DATABASE_HOST' },
    DB_PORT: { variable: 'DATABASE_PORT' },
    DB: { variable: 'DATABASE_NAME' },
    COPY: secret('COPY'),
    DB_USER: { variable: 'DATABASE_USER' },
    DB_PASSWORD: { variable: 'DATABASE_PASSWORD' },
  });
});

test('a development setup keeps its packages, and its image gets the code that is only mounted', async () => {
  const volumes = [
    '.:/app',
    './lib:/opt/lib',
    '/opt/lib/node_modules',
    './lib/uploads:/uploads',
    'gems:/usr/local/bundle',
  ];
  const web = { ...BUILT, volumes, environment: { APP_URL: 'http://server:3000' } };
  const { said, at } = await translate({
    ...project({ web }),
    ...DOCKERFILE,
    'lib/a.rb': '',
    'lib/uploads/a.html': '',
  });
  assert.deepEqual(at('services.web.volumes'), { uploads: { path: '/uploads' } });
  assert.deepEqual(at('services.web.build.copy'), {
    '/opt/lib': { folder: './lib', except: ['node_modules', 'uploads'] },
  });
  assert.match(said, /APP_URL: server:3000 is a port that Compose published/);
});

test("a folder of users' files inside mounted code gets a volume, and one that belongs to the code does not", async () => {
  const volumesWith = async (files: Record<string, string>, volumes = ['.:/app']): Promise<string[]> => {
    const { at } = await translate({
      ...project({ web: { ...BUILT, volumes } }),
      ...DOCKERFILE,
      'a.php': '',
      ...files,
    });
    return Object.values(at('services.web.volumes') ?? {}).map(({ path }: { path: string }) => path);
  };
  const cases: [Record<string, string>, ...string[]][] = [
    [{ 'uploads/a.jpg': '', 'uploads/files/b.jpg': '', 'uploads/page.html': '' }, '/app/uploads'],
    [{ 'wp-content/uploads/index.php': '', 'media/.gitkeep': '' }, '/app/media', '/app/wp-content/uploads'],
    [
      { 'storage/app/public/a.jpg': '', 'storage/framework/cache/data/a': '', 'storage/logs/a.log': '' },
      '/app/storage/app',
    ],
    [
      { 'b.php': "$to = 'img/people/'; move_uploaded_file($f, $to . $n);", 'img/people/a.jpg': '' },
      '/app/img/people',
    ],
    [{ 'b.php': 'move_uploaded_file($f, $g); ?><img src="img/logo.png">', 'img/logo.png': '' }],
    [{ 'src/uploads/controller.ts': '', 'views/attachments/show.erb': '', 'build/static/media/a.svg': '' }],
    [{ 'b.js': "import all from './data/countries.json'", 'data/countries.json': '' }],
  ];
  for (const [files, ...paths] of cases) assert.deepEqual(await volumesWith(files), paths);
  assert.deepEqual(await volumesWith({ 'uploads/a.jpg': '' }, ['.:/app:ro']), []);
  assert.deepEqual(await volumesWith({ 'uploads/a.jpg': '' }, ['.:/app', 'kept:/app/uploads']), [
    '/app/uploads',
  ]);
});

test("services that mount the same code share the volume of its uploads, and a database's folder gets none", async () => {
  const { at } = await translate({
    ...project({
      proxy: { image: 'nginx', ports: ['80:80'], volumes: ['./public:/srv:ro'] },
      web: { ...BUILT, volumes: ['.:/app'] },
      db: { ...DB, volumes: ['./data:/var/lib/mysql'] },
    }),
    ...DOCKERFILE,
    ...Object.fromEntries(Array.from({ length: 30 }, (_, n) => [`public/uploads/${n}.jpg`, ''])),
    'public/index.php': '',
    'data/ibdata1': '',
  });
  assert.deepEqual(
    [at('services.proxy.volumes'), at('services.web.volumes')],
    [{ uploads: { path: '/srv/uploads' } }, { uploads: { path: '/app/public/uploads' } }],
  );
});

test('nginx and PHP-FPM both get the code, and only PHP gets its .env', async () => {
  const volumes = ['./site:/srv'];
  const { at } = await translate({
    ...project({
      proxy: { image: 'nginx', ports: ['80:80'], volumes: [...volumes, './a.conf:/etc/nginx/conf.d/a.conf'] },
      fpm: { build: './php', image: 'a/fpm', ports: [5173], volumes },
      blog: { image: 'wordpress', volumes: ['./blog:/var/www/html'] },
    }),
    'a.conf': 'fastcgi_pass fpm:9000;',
    'php/Dockerfile': 'FROM php:8-fpm\nEXPOSE 5173',
    'site/index.php': 'Dotenv::load();',
    'site/.env': 'KEY=hunter2',
    'blog/index.php': '',
  });
  assert.deepEqual(at('services.proxy.build'), { from: 'nginx', copy: { '/srv': { folder: './site' } } });
  assert.deepEqual(Object.keys(at('services.proxy.files') as object), ['/etc/nginx/conf.d/a.conf']);
  assert.deepEqual(
    ['image', 'build.copy', 'files', 'port'].map((key) => at(`services.fpm.${key}`)),
    [
      undefined,
      { '/srv': { folder: './site', owner: 'www-data' } },
      { '/srv/.env': { file: 'site/.env' } },
      9000,
    ],
  );
  assert.deepEqual(at('services.blog.volumes'), { blog: { path: '/var/www/html' } });
});

test('a secret beside the code is mounted only if the image had it and the code reads it', async () => {
  const files = {
    ...project({ web: BUILT }),
    ...DOCKERFILE,
    '.env': 'KEY=hunter2',
    'a.js': "require('dotenv')",
  };
  const mounted = async (changes: Record<string, string>): Promise<unknown> =>
    (await translate({ ...files, ...changes })).at('services.web.files');
  assert.deepEqual(await mounted({}), { '/app/.env': { file: '.env' } });
  assert.deepEqual(await mounted({ '.dockerignore': '**/.holdfast\n.env\n' }), await mounted({}));
  assert.deepEqual(await mounted({ 'a.js': '', 'config/master.key': 'hunter2' }), {
    '/app/config/master.key': { file: 'config/master.key' },
  });
  assert.equal(await mounted({ 'a.js': 'process.env.KEY' }), undefined);
  assert.equal(await mounted({ '.dockerignore': '.env\n' }), undefined);
});

test("the SQL and the options in a database's Dockerfile count as mounted", async () => {
  const { at } = await translate({
    ...project({ web: WEB, db: { build: './db', environment: DB.environment } }),
    'db/Dockerfile':
      'FROM mariadb\nCOPY sql/*.sql /docker-entrypoint-initdb.d/\nCOPY a.cnf /etc/mysql/conf.d\n',
    'db/sql/2.sql': '',
    'db/sql/1.sql': '',
    'db/a.cnf': '[mysqld]\nmax_connections=40',
  });
  assert.deepEqual(at('database.initialData'), ['db/sql/1.sql', 'db/sql/2.sql']);
  assert.deepEqual(at('database.settings'), { max_connections: '40' });
});

test("code that has the database's address gets its name, and no command for a machine", async () => {
  const services = project({
    web: BUILT,
    db: { image: 'mysql' },
    sql: { image: 'mysql', command: 'mysql -hdb' },
  });
  for (const [name, code] of Object.entries({
    'my-shop': { 'application.properties': 'url=jdbc:mysql://db:3306/my-shop?createDatabaseIfNotExist=true' },
    shop_dev: { 'config/database.yml': 'test:\n  database: shop_test\ndevelopment:\n  database: shop_dev\n' },
  })) {
    const { at } = await translate({ ...services, ...FOR_A_MACHINE, ...code });
    assert.deepEqual(
      [at('database.name'), at('services.web.run'), at('services.sql')],
      [name, undefined, undefined],
    );
  }
  assert.match((await translate({ ...services, ...FOR_A_MACHINE })).said, /set `database.name`/);
});

test('what the code needs and a cluster lacks is named', async () => {
  const { at, said } = await translate({
    ...project({
      ui: { build: './ui', ports: ['3000:3000'], stdin_open: true, environment: ['API_PORT=8000'] },
      api: { build: './api', ports: ['8000:80'], tty: true },
    }),
    'ui/Dockerfile': 'FROM node\nCOPY . .\nRUN npm run build\nCMD npm start',
    'ui/package.json': '{ "dependencies": { "react-scripts": "5" } }',
    'ui/.env': 'REACT_APP_TITLE=Shop',
    'ui/src/orders.js': "fetch('http://localhost:8000/orders')",
    'ui/src/users.js': "fetch('http://localhost:' + env.API_PORT)",
    'api/Dockerfile': 'FROM ruby',
    'api/start.rb': "puts 'See http://localhost:8000'",
  });
  assert.deepEqual(said.match(/\w+: has localhost.*;/g), [
    'ui: has localhost:8000 in ui/src/orders.js, ui/src/users.js;',
  ]);
  assert.deepEqual(said.match(/\w+(?=.command: the container starts only a prompt)/g), ['api']);
  assert.match(said, /ui.build: reads ui\/.env/);
  assert.deepEqual(at('services.ui.env.CI'), { value: 'true' });
});

test("the database's SQL files are imported in the image's order", async () => {
  const volumes = [
    './a.sql.gz:/docker-entrypoint-initdb.d/2.sql.gz',
    './b.sql:/docker-entrypoint-initdb.d/1.sql',
    './b.sql:/docker-entrypoint-initdb.d/3.sql.off',
  ];
  const { at } = await translate({
    ...project({ web: WEB, db: { ...DB, volumes } }),
    'a.sql.gz': gzipSync('DO 2;'),
    'b.sql': 'DO 1',
  });
  assert.deepEqual(at('database.initialData'), ['./b.sql', './a.sql.gz']);
});

test('only a folder with files is recommended for an import', async () => {
  const volumes = ['./full:/a', './empty:/b', './missing:/c'];
  const { said } = await translate({
    ...project({ web: { ...WEB, volumes } }),
    'full/a': '',
    'empty/.gitkeep': '',
  });
  assert.deepEqual(said.match(/volume import \w+|found in .*/g), [
    'volume import full',
    'found in ./empty',
    'found in ./missing',
  ]);
});

test("another database's seed or migration is never recommended for the live one", async () => {
  for (const command of ['app migrate:fresh', 'app migrate', 'app setup']) {
    const task = { image: WEB.image, command, environment: { DB_HOST: 'db', DB_NAME: 'shop_test' } };
    const { said, at } = await translate(project({ web: WEB, task, db: DB }));
    assert.match(said, /task: left out, because it runs once and uses another database$/m);
    assert.equal(at('migrations'), undefined);
  }
});

test('Keycloak gets preferred affinity and the ports of its cluster, unless its instances share nothing', async () => {
  const keycloak = {
    image: 'quay.io/keycloak/keycloak:26.5',
    ports: ['8080-8081:8080'],
    deploy: { replicas: 2 },
  };
  const { at, said } = await translate(project({ login: { ...keycloak, command: 'start' } }));
  assert.deepEqual(at('services.login.stateful'), {
    key: { cookie: 'route', assign: true },
    affinity: 'preferred',
  });
  assert.deepEqual(at('services.login.ports'), {
    cluster: { port: 7800 },
    'cluster-watch': { port: 57_800 },
  });
  assert.match(said, /of 8080-8081 only the first is published/);
  const alone = await translate(project({ login: { ...keycloak, command: 'start-dev' } }));
  assert.equal(alone.at('services.login.stateful'), undefined);
});

test('a Keycloak whose instances would not find each other runs alone', async () => {
  const cases: [image: string, command: string, isAlone: boolean][] = [
    ['jboss/keycloak:latest', 'start', true],
    ['quay.io/keycloak/keycloak:12.0.4', 'start', true],
    ['quay.io/keycloak/keycloak:26.0.8', 'start', true],
    ['quay.io/keycloak/keycloak:26.5', 'start-dev', true],
    ['quay.io/keycloak/keycloak:26.1', 'start', false],
    ['quay.io/keycloak/keycloak', 'start', false],
  ];
  for (const [image, command, isAlone] of cases) {
    const { at, said } = await translate(project({ login: { image, command, ports: ['8080:8080'] } }));
    assert.equal(at('services.login.instances.max'), isAlone ? 1 : undefined, image);
    assert.equal(said.includes('login: has one instance'), isAlone, image);
  }
});

test('a password inside JSON or YAML in a variable stays out of the file', async () => {
  const environment = {
    JSON: '{ "spring.datasource.username": "root", "spring.datasource.password": "hunter2" }',
    YAML: 'database:\n  password: hunter2\n',
    PHP: "['password' => 'hunter2']",
    PLAIN: '{ "theme": "dark" }',
  };
  const { at, secrets } = await translate(project({ web: { ...WEB, environment } }));
  for (const name of ['JSON', 'YAML', 'PHP'] as const) {
    assert.deepEqual(at(`services.web.env.${name}`), secret(name));
    assert.equal(secrets.get(name), environment[name]);
  }
  assert.deepEqual(at('services.web.env.PLAIN'), { value: environment.PLAIN });
});

test("PHP's prompt and a plain system's shell are named, whether or not the image was looked up", async () => {
  const images = ['php:8-cli', 'php:7', 'ubuntu', 'php:8-fpm', 'php:8-apache'];
  const { said } = await translate(
    project(Object.fromEntries(images.map((image, index) => [`s${index}`, { image, tty: true }]))),
    { 'php:7': { Entrypoint: ['docker-php-entrypoint'], Cmd: ['php', '-a'] } },
  );
  assert.deepEqual(said.match(/\w+(?=.command: the container starts only a prompt)/g), ['s0', 's1', 's2']);
});
