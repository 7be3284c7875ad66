import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { dotenvClashes } from './dotenv-clashes.ts';
import { appFromData } from './parse.ts';

async function clashes(
  web: object,
  files: Readonly<Record<string, string>>,
  rest: object = { database: { topology: 'single' } },
): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-dotenv-'));
  try {
    for (const [name, text] of Object.entries(files)) {
      await mkdir(dirname(join(folder, name)), { recursive: true });
      await writeFile(join(folder, name), text);
    }
    const app = appFromData({ name: 'shop', services: { web: { run: 'node web.js', ...web } }, ...rest });
    return (await dotenvClashes(app, folder)).join('\n');
  } finally {
    await rm(folder, { recursive: true });
  }
}

const HOST = 'DATABASE_HOST=archive\n';

test('a hidden value is reported with its name, its file and the key that opts out, and never with its value', async () => {
  const text = '\uFEFFexport DATABASE_PASSWORD = "hunter2"\r\n# DATABASE_USER=x\nDATABASE_NAMES=y\n';
  const warning = await clashes({}, { '.env': HOST, '.env.local': text });
  assert.match(warning, /^web: .* hide DATABASE_HOST in \.env and DATABASE_PASSWORD in \.env\.local\. /);
  assert.match(warning, /services\.web\.databaseVariables: url/);
  assert.doesNotMatch(warning, /hunter2|archive/);
});

test('files are also found where the command points', async () => {
  for (const [run, file] of [
    ['cd api && npm start', 'api/.env'],
    ['node api/web.js', 'api/.env.production'],
    ['node --env-file=config/live web.js', 'config/live'],
    ['cd api && node --env-file-if-exists "live.env" web.js', 'api/live.env'],
  ] as const)
    assert.ok((await clashes({ run }, { [file]: HOST })).includes(`DATABASE_HOST in ${file}.`), run);
});

test('nothing is reported where nothing is hidden, or holdfast.yaml has decided', async () => {
  const files = { '.env': HOST };
  assert.equal(await clashes({}, files, {}), '');
  assert.equal(await clashes({ databaseVariables: 'url' }, files), '');
  assert.equal(await clashes({ databaseVariables: 'all' }, files), '');
  assert.equal(await clashes({ env: { DATABASE_HOST: { value: 'archive' } } }, files), '');
  assert.equal(await clashes({ run: 'set -a; . ./.env; exec node web.js' }, files), '');
  assert.equal(
    await clashes({}, { '.env.example': HOST, '.env.test.local': HOST, '.env/bin/python': HOST }),
    '',
  );
});
