/** Runs `init` and the commands that it recommends. The only registry is a mock, and the only builder a script. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { locateImage } from '@holdfast/kubernetes/testing';

const PROGRAM = join(import.meta.dirname, '../../../bin/holdfast.js');

interface Folder extends AsyncDisposable {
  run(line: string, env?: NodeJS.ProcessEnv): Promise<string>;
  read(name: string): Promise<string>;
}

async function folderWith(files: Readonly<Record<string, string>>): Promise<Folder> {
  const folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-init-'));
  const cwd = folder.path;
  for (const [name, text] of Object.entries(files)) await writeFile(join(cwd, name), text, { mode: 0o700 });
  const usual = { PATH: cwd, HOME: cwd, REGISTRY_AUTH_FILE: join(cwd, 'auth.json'), HOLDFAST_OFFLINE: '1' };
  return {
    run: async (line, env) =>
      (
        await promisify(execFile)(process.execPath, [PROGRAM, ...line.split(' ')], {
          cwd,
          env: { ...usual, ...env },
        })
      ).stdout,
    read: (name) => readFile(join(cwd, name), 'utf8'),
    [Symbol.asyncDispose]: () => folder.remove(),
  };
}

test('secret import sets what init has kept out of the file and the image, and overwrites only on request', async () => {
  await using folder = await folderWith({
    'compose.yaml': 'name: shop\nservices: { web: { build: ., ports: [80], environment: [TOKEN] } }',
    Dockerfile: 'FROM scratch\nCOPY . .\n',
    'server.js': '',
    '.env': 'TOKEN=hunter2#1\n',
  });
  const stored = (): Promise<string> => folder.read('.holdfast/secrets/shop-compose/TOKEN');
  const said = await folder.run('init');
  assert.match(said, /holdfast secret import\n +holdfast up\n$/);
  assert.equal(await folder.read('.dockerignore'), '**/.holdfast\nholdfast.yaml\n.env\n');
  assert.doesNotMatch(
    said + (await folder.run('secret import')) + (await folder.read('holdfast.yaml')),
    /hunter2/,
  );
  await folder.run('secret import', { TOKEN: 'new' });
  assert.equal(await stored(), 'hunter2#1');
  await folder.run('secret import --replace', { TOKEN: 'new' });
  assert.equal(await stored(), 'new');
});

test('without Compose, init completes the .dockerignore of its build', async () => {
  await using folder = await folderWith({
    Dockerfile: 'FROM scratch\nCOPY . .\n',
    '.dockerignore': '*.md',
    'server.js': '',
    '.env': 'TOKEN=hunter2\n',
  });
  await folder.run('init');
  assert.equal(await folder.read('.dockerignore'), '*.md\n**/.holdfast\n.env\n');
});

test('init asks the builder and then the registry about images, unless it is offline', async () => {
  const auth = btoa('ann:example');
  const documents: Readonly<Record<string, object>> = {
    '/v2/web/manifests/1': {
      manifests: ['arm64', 'amd64'].map((architecture) => ({
        digest: architecture,
        platform: { os: 'linux', architecture },
      })),
    },
    '/v2/web/manifests/amd64': { config: { digest: 'config' } },
    '/v2/web/blobs/config': { config: { User: '71' } },
  };
  let requests = 0;
  await using server = createServer(({ url = '', headers }, response) => {
    requests += 1;
    if (headers.authorization === `Basic ${auth}`)
      response.writeHead(url in documents ? 200 : 404).end(JSON.stringify(documents[url]));
    else response.writeHead(401, { 'www-authenticate': 'Basic' }).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const services = Object.fromEntries(
    ['web', 'local', 'gone'].map((name) => [name, { image: `${host}/${name}:1`, ports: [80] }]),
  );
  const written = async (line: string, HOLDFAST_OFFLINE: string): Promise<string> => {
    await using folder = await folderWith({
      'compose.yaml': JSON.stringify({ services }),
      'auth.json': JSON.stringify({ auths: { [host]: { auth } } }),
      docker: `#!/bin/sh\ncase "$*" in */local:1) echo '[{"Config":{"User":"72"}}]';; inspect*) exit 1;; esac\n`,
    });
    await folder.run(line, { HOLDFAST_OFFLINE });
    return await folder.read('holdfast.yaml');
  };
  assert.match(await written('init --offline', '0'), /not looked up/);
  assert.match(await written('init', '1'), /not looked up/);
  assert.equal(requests, 0);
  assert.match(await written('init', '0'), /gone.image: .*responded with 404[^]*user: 71[^]*user: 72/);
});

test("an image's name has Docker's defaults", () => {
  assert.deepEqual(['redis:7.2', 'team/web', 'localhost:5000/web:1@sha256:ab', '--help'].map(locateImage), [
    { repository: 'docker.io/library/redis', reference: '7.2' },
    { repository: 'docker.io/team/web', reference: 'latest' },
    { repository: 'localhost:5000/web', reference: 'sha256:ab' },
    undefined,
  ]);
});
