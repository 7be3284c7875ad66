import assert from 'node:assert/strict';
import { networkInterfaces } from 'node:os';
import { test } from 'node:test';
import { CheckPeer } from '../src/check/check-peer.ts';

const hasIPv6 = Object.values(networkInterfaces()).some((found) =>
  found?.some(({ address }) => address === '::1'),
);

test('the other instance of the check is reached by IPv6 too', { skip: !hasIPv6 }, async () => {
  await using other = await CheckPeer.start('::1', 'a token of the test');
  assert.match(other.member.url, /^http:\/\/\[::1\]:\d+$/);
  const response = await fetch(`${other.member.url}/state`);
  await response.arrayBuffer();
  assert.ok(response.status > 0);
});
