import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proxyFor } from './proxy.ts';

const PROXY = 'http://proxy.example:3128';

test('a server is reached through the proxy for its protocol, in upper or lower case', () => {
  assert.equal(proxyFor('https://k.example:6443', {}), undefined);
  assert.equal(proxyFor('https://k.example', { HTTPS_PROXY: PROXY, https_proxy: 'http://other' }), PROXY);
  assert.equal(proxyFor('https://k.example', { HTTPS_PROXY: '', https_proxy: 'proxy.example:3128' }), PROXY);
  assert.equal(proxyFor('https://k.example', { HTTP_PROXY: PROXY }), undefined);
  assert.equal(proxyFor('http://k.example', { HTTP_PROXY: PROXY }), PROXY);
});

test('an unsupported kind of proxy is rejected without showing its password', () => {
  const env = { HTTPS_PROXY: 'socks5://me:geheim@proxy.example' };
  assert.throws(() => proxyFor('https://k.example', env), /^(?!.*geheim).*HTTPS_PROXY must be the URL/);
});

const spared: readonly (readonly [string, string, boolean])[] = [
  ['k.example', 'other.example, k.example', true],
  ['api.k.example', 'k.example', true],
  ['notk.example', 'k.example', false],
  ['k.example', '.k.example', false],
  ['api.k.example', '*.k.example', true],
  ['k.example:6443', 'k.example:6443', true],
  ['k.example:6443', 'k.example:443', false],
  ['k.example', '*', true],
  ['k.example', '', false],
  ['10.1.2.3', '10.0.0.0/8', true],
  ['11.1.2.3', '10.0.0.0/8', false],
  ['10.1.2.3', '10.1.2.3', true],
  ['10.1.2.3', '10.0.0.0/99', false],
  ['[fd00::1]:6443', 'fd00::/8', true],
  ['[fd00::1]:6443', '[fd00::1]:6443', true],
  ['127.0.0.1:6443', '', true],
  ['localhost:6443', '', true],
  ['[::1]:6443', '', true],
];
for (const [host, list, isSpared] of spared) {
  test(`with NO_PROXY=${list} ${host} is reached ${isSpared ? 'directly' : 'through the proxy'}`, () => {
    const found = proxyFor(`https://${host}`, { HTTPS_PROXY: PROXY, NO_PROXY: list });
    assert.equal(found, isSpared ? undefined : PROXY);
  });
}
