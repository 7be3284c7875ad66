import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { appendFile, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { identityOf } from '@holdfast/backup';
import { UserError } from '@holdfast/base';
import { missingIgnoreLines } from '@holdfast/init/build-context';
import { loadClusterFile } from '../cluster-file.ts';
import { serviceImages } from './desired-images.ts';

type Files = Record<string, string | Buffer>;

const ROOT = await mkdtemp(join(tmpdir(), 'holdfast-images-'));
after(() => rm(ROOT, { recursive: true }));

const SCHEMA = '-- MariaDB dump 10.19\nCREATE TABLE users (name TEXT);\n';
const DUMP = `${SCHEMA}INSERT INTO \`users\` VALUES\n('${randomBytes(600_000).toString('hex')}');\n`;
const PEM = '-----BEGIN PRIVATE KEY-----\nMIIEvQ\n-----END PRIVATE KEY-----\n';
const HARMLESS: Files = {
  Dockerfile: 'FROM scratch\nCOPY . .\n',
  'holdfast.yaml': `name: shop
services:
  web: { build: { context: . }, envFrom: [{ file: config/vars }], files: { /etc/a.conf: { file: a.conf } } }
environments:
  production: { context: prod, values: [production.yaml] }
`,
  'production.yaml': 'services: { web: { envFrom: [{ file: config/live }] } }',
  'compose.yaml': 'services: { web: { image: a, env_file: "${KIND:-dev}.txt" } }',
  'compose.prod.yaml': 'secrets: { mail: { file: ./mail.txt } }',
  'a.conf': '',
  '.env.example': PEM,
  'migrations/V1__baseline.sql': DUMP,
  'prisma/migrations/20240101_start/migration.sql': DUMP,
  'db/structure.sql': `${SCHEMA}INSERT INTO \`schema_migrations\` VALUES (1);\n`,
  'db/seeds.sql': "INSERT INTO countries VALUES ('fr');\n",
  'parse-key.js': String.raw`'-----BEGIN PRIVATE KEY-----\n' + key`,
  'node_modules/tls/test.pem': PEM,
  'blog/archive.json': '[]',
  'package.tgz': gzipSync(`${'package/a.js'.padEnd(257, '\0')}ustar`.padEnd(512, '\0') + '.holdfast/'),
};
const PRIVATE: Files = {
  '.env': '',
  '.env.production': '',
  'api/local.env': '',
  'api/.holdfast/database/password': '',
  'config/vars': '',
  'config/live': '',
  'dev.txt': '',
  'mail.txt': '',
  'old/2024 [a], b/archive.json': '{}',
  'old/2024 [a], b/log/0/1': '',
  'db/data/ibdata1': '',
  'vendor/old/copy/.holdfast/key': '',
  'theme/.git/config': 'url = https://ann:5eCret@git.example/theme',
  '#monday': DUMP,
  '!tuesday': gzipSync(DUMP),
  wednesday: zstdCompressSync(DUMP),
  'dump.sql': "INSERT INTO users VALUES ('ada');\n",
  'saved.tgz': gzipSync(`${'saved/archive.json'.padEnd(257, '\0')}ustar`),
  'notes.txt': `${identityOf('seed')}\n`,
  'certs/site.pem': PEM,
  'account.json': JSON.stringify({ key: PEM }),
};

async function folderWith(files: Files): Promise<string> {
  const folder = await mkdtemp(join(ROOT, 'app-'));
  for (const [path, content] of Object.entries({ ...HARMLESS, ...files })) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), content);
  }
  return folder;
}

/** Returns an empty text if the images can be built. */
async function refusalIn(cwd: string): Promise<string> {
  return serviceImages(await loadClusterFile({ cwd }), 'linux/amd64', {}).then(
    () => '',
    (error: unknown) => (error instanceof UserError ? error.message : Promise.reject(error)),
  );
}

const pathsIn = (refusal: string): string[] =>
  [...refusal.matchAll(/^ {2}(.*) is /gm)].map(([, path = '']) => path);

test('no archive, dump, key or env file gets into an image, and the advice leads out', async () => {
  const folder = await folderWith(PRIVATE);
  const refusal = await refusalIn(folder);
  const refused = Object.keys({ ...HARMLESS, ...PRIVATE }).filter((file) =>
    pathsIn(refusal).some((path) => `${file}/`.startsWith(`${path}/`)),
  );
  assert.deepEqual(refused, Object.keys(PRIVATE));
  const [, lines = '', file = ''] = /add the lines (.+) to (.+)/.exec(refusal) ?? [];
  await appendFile(file, lines.replaceAll(', ', '\n'));
  assert.equal(await refusalIn(folder), '');
  await appendFile(file, '\n!**/password');
  assert.deepEqual(pathsIn(await refusalIn(folder)), ['api/.holdfast']);
});

test('a file is allowed only if a stage that is built names it', async () => {
  const files = { '.env': '', 'certs/site.pem': PEM };
  const refusedWith = async (Dockerfile: string): Promise<string[]> =>
    pathsIn(await refusalIn(await folderWith({ ...files, Dockerfile })));
  for (const Dockerfile of [
    'FROM a\nCOPY --chown=1 ["./.env", "certs/site.pem", "/app/"]',
    'FROM a\nARG FILE=.env\nADD $FILE /\nFROM b\nCOPY --from=0 / /\nRUN --mount=type=bind,source=certs/site.pem,target=/k true',
  ])
    assert.deepEqual(await refusedWith(Dockerfile), []);
  for (const Dockerfile of [
    'FROM a\n# COPY .env /\nCOPY .env* certs /app/\nCOPY .env.example .env',
    'FROM a AS dev\nCOPY .env certs/site.pem /\nFROM a\nCOPY --from=other .env /\nCOPY . .',
  ])
    assert.deepEqual(await refusedWith(Dockerfile), Object.keys(files));
});

test("the lines of `init` satisfy `deploy`, and keep Podman's own and what the Dockerfile names", async () => {
  const Dockerfile = 'FROM a\nCOPY .env .\nCOPY . .';
  const folder = await folderWith({ ...PRIVATE, Dockerfile, '.containerignore': 'drafts\n' });
  const builds = [{ context: '.' }];
  const lines = (await missingIgnoreLines(folder, builds)).get('.dockerignore') ?? [];
  assert.ok(lines.includes('drafts') && !lines.includes('.env'));
  await writeFile(join(folder, '.dockerignore'), lines.join('\n'));
  assert.equal(await refusalIn(folder), '');
  assert.equal((await missingIgnoreLines(folder, builds)).size, 0);
});

test('an env file that Git tracks does not get into an image with the repository', async () => {
  const folder = await folderWith({ 'api/.env': 'A=1', '.dockerignore': 'api/.env\n' });
  const git = (...args: string[]): unknown => execFileSync('git', args, { cwd: folder, stdio: 'ignore' });
  git('init');
  git('add', '--force', 'Dockerfile', '.env.example');
  assert.equal(await refusalIn(folder), '');
  git('add', '--force', 'api/.env');
  assert.match(await refusalIn(folder), /\.git is a repository that has api\/\.env/);
});

test('a copied folder is checked like a context, and the builder gets only what may be in the image', async () => {
  const copy = '{ /srv: { folder: site, owner: www-data, except: [cache] } }';
  const folder = await folderWith({
    'holdfast.yaml': `name: shop\nservices: { web: { build: { from: nginx, copy: ${copy} } } }`,
    'site/index.html': 'one',
    'site/cache/a': '',
    'site/.env': '',
  });
  assert.deepEqual(pathsIn(await refusalIn(folder)), ['.env']);
  await writeFile(join(folder, 'site/.dockerignore'), '.env');
  const tags = new Set<string>();
  for (const changed of ['cache/a', 'cache/b', 'index.html']) {
    await appendFile(join(folder, 'site', changed), 'more');
    const [image] = await serviceImages(await loadClusterFile({ cwd: folder }), 'linux/amd64', {});
    assert.ok(image);
    tags.add(image.tag);
    await image.withInput(async ({ dockerfile, contexts = {} }) => {
      assert.equal(
        await readFile(dockerfile, 'utf8'),
        'FROM nginx\nCOPY --from=holdfast-copy-0 --chown=www-data [".","/srv"]\n',
      );
      assert.deepEqual(await readdir(contexts['holdfast-copy-0'] ?? ''), ['index.html']);
    });
  }
  assert.equal(tags.size, 2);
});
