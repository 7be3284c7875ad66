import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isCloudToken, publicationRefusal } from './registry-exposure.ts';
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

test("the first push that may publish the application's code is refused", () => {
  const refusal = (
    address: string,
    live?: object,
    images = [{ name: 'shop-web', tag: '1' }],
  ): string | undefined => publicationRefusal(parseRegistry(address), images, live);
  assert.match(refusal('docker.io/ann') ?? '', /Create docker\.io\/ann\/shop-web as private/);
  assert.match(refusal('public.ecr.aws/ann') ?? '', /is public/);
  assert.equal(
    refusal('docker.io/ann', { services: { web: { image: 'docker.io/ann/shop-web@sha256:1' } } }),
    undefined,
  );
  assert.equal(refusal('docker.io/ann', undefined, []), undefined);
  assert.equal(refusal('ghcr.io/ann'), undefined);
});
