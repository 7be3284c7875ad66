import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isCloudToken, publicationWarning } from './registry-exposure.ts';
import { parseRegistry } from './registry.ts';

test("a user's cloud token is told from a login that was made for the registry", () => {
  for (const [host, username, expected] of [
    ['europe-west1-docker.pkg.dev', '_dcgcloud_token', true],
    ['gcr.io', 'oauth2accesstoken', true],
    ['europe-west1-docker.pkg.dev', '_json_key_base64', false],
    ['123456789012.dkr.ecr.eu-central-1.amazonaws.com', 'AWS', true],
    ['shop.azurecr.io', '00000000-0000-0000-0000-000000000000', true],
    ['shop.azurecr.io', 'puller', false],
    ['ghcr.io', 'AWS', false],
    ['notgcr.io', 'ann', false],
  ] as const)
    assert.equal(isCloudToken(host, { username, password: 'x' }), expected, `${username} at ${host}`);
});

test("a push that may publish the application's code gets a warning", () => {
  const warning = (address: string, images = [{ name: 'shop-web', tag: '1' }]): string | undefined =>
    publicationWarning(parseRegistry(address), images);
  assert.match(warning('docker.io/ann') ?? '', /created docker\.io\/ann\/shop-web as private/);
  assert.match(warning('public.ecr.aws/ann') ?? '', /is public/);
  assert.equal(warning('docker.io/ann', []), undefined);
  assert.equal(warning('ghcr.io/ann'), undefined);
});
