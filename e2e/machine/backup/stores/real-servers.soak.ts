/** The conformance suite against other people's servers, on loopback: MinIO, Microsoft's Azurite, and fake-gcs-server. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { AzureContainer, S3Bucket } from '@holdfast/backup/testing';
import { cachedProgram } from '../../../../test/cluster/programs.ts';
import { until } from '@holdfast/testing/command';
import { freePort } from '@holdfast/testing/free-port';
import {
  createShop,
  idsIn,
  loseMachine,
  mark,
  must,
  order,
  start as startShop,
} from '@holdfast/backup/testing/shop';
import { keepsTheContract } from '@holdfast/backup/testing/stores/contract';
import { googleMock } from '@holdfast/backup/testing/stores/google-mock';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const folder = resources.adopt(await mkdtemp(join(tmpdir(), 'holdfast-stores-')), (path) =>
  rm(path, { recursive: true }),
);
const password = randomBytes(24).toString('base64');

/** @returns the server's URL */
async function start(commandFor: (port: number) => readonly string[], env: object = {}): Promise<string> {
  const port = await freePort();
  const options = {
    cwd: folder,
    env: { PATH: process.env['PATH'], HOME: folder, ...env },
    stdio: 'ignore',
  } as const;
  const child = spawn('setpriv', ['--pdeathsig=KILL', ...commandFor(port)], options);
  resources.defer(async () => {
    if (child.kill('SIGKILL')) await once(child, 'exit');
  });
  const url = `http://127.0.0.1:${port}`;
  await until(
    () => `${commandFor(port)[0]} responds`,
    () =>
      fetch(url).then(
        ({ status }) => status !== 503,
        () => false,
      ),
  );
  return url;
}

const minio = await cachedProgram('minio');
const s3 = {
  endpoint: await start((port) => [minio, 'server', '--address', `127.0.0.1:${port}`, 'minio'], {
    MINIO_ROOT_USER: 'tester',
    MINIO_ROOT_PASSWORD: password,
    MINIO_BROWSER: 'off',
    MINIO_UPDATE: 'off',
  }),
  env: { AWS_ACCESS_KEY_ID: 'tester', AWS_SECRET_ACCESS_KEY: password },
};
const { client } = new S3Bucket({ bucket: 'plain', ...s3 }, { location: 'MinIO', ...s3 });
const RETENTION = '<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>';
await client.call({ method: 'PUT', url: `${s3.endpoint}/plain` });
await client.call({
  method: 'PUT',
  url: `${s3.endpoint}/locked`,
  headers: { 'x-amz-bucket-object-lock-enabled': 'true' },
});
await client.call({
  method: 'PUT',
  url: `${s3.endpoint}/locked?object-lock`,
  body: Buffer.from(
    `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>${RETENTION}</ObjectLockConfiguration>`,
  ),
});

const azurite = join(await cachedProgram('azurite'), 'node_modules/.bin/azurite-blob');
const flags = ['--blobHost=127.0.0.1', '--inMemoryPersistence', '--disableTelemetry', '--silent'];
const azure = {
  endpoint: `${await start((port) => [azurite, `--blobPort=${port}`, ...flags], { AZURITE_ACCOUNTS: `shop:${password}` })}/shop`,
  env: { AZURE_STORAGE_KEY: password },
};
await new AzureContainer(
  { account: 'shop', container: 'backups', ...azure },
  { location: 'Azurite', ...azure },
).client.call({
  method: 'PUT',
  url: `${azure.endpoint}/backups?restype=container`,
});

const fake = await cachedProgram('fake-gcs-server');
const google = {
  endpoint: await start((port) => [
    fake,
    '-scheme=http',
    '-host=127.0.0.1',
    `-port=${port}`,
    '-backend=memory',
    `-external-url=http://127.0.0.1:${port}`,
  ]),
  env: resources.use(await googleMock()).env,
};
const headers = { 'content-type': 'application/json' };
assert.ok(
  (await fetch(`${google.endpoint}/storage/v1/b`, { method: 'POST', headers, body: '{"name":"backups"}' }))
    .ok,
);

describe('MinIO', () => keepsTheContract({ to: 's3://plain/a/b', ...s3 }));
describe('MinIO with versions and Object Lock', () => keepsTheContract({ to: 's3://locked/a/b', ...s3 }));
describe('Azurite', () => keepsTheContract({ to: 'azure://shop/backups/a/b', ...azure }));
describe('fake-gcs-server', () =>
  keepsTheContract({ to: 'gs://backups/a/b', ...google, appendsRepeatedParts: true }));

for (const [to, { endpoint, env }] of [
  ['azure://shop/backups/shop', azure],
  ['s3://locked/shop', s3],
] as const)
  test(`a lost machine is restored from ${to}, with a long interval`, async () => {
    await using app = await createShop({
      backup: `to: '${to}', endpoint: '${endpoint}', interval: 30s`,
      env,
    });
    await startShop(app);
    await order(app, 1);
    assert.match(await must(app, 'backup', 'status'), /^requests +86,000 a month/m);
    await mark(app);
    await loseMachine(app);
    await must(app, 'restore', '--from', to, '--yes');
    assert.equal(await idsIn(app), '1');
    await must(app, 'backup', 'verify');
  });
