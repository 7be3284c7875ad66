import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hostAndPort } from './host-and-port.ts';

test('an IPv6 address is distinguishable from its port', () => {
  const places = ['10.0.0.1', 'shop-database', 'fd00::2:6', '::'].map((host) => hostAndPort(host, 8080));
  assert.deepEqual(places, ['10.0.0.1:8080', 'shop-database:8080', '[fd00::2:6]:8080', '[::]:8080']);
});
