/** What a certificate authority says about when to come back, from a mock on loopback. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { makeAccountKey } from '../src/platform/routing/acme/account-key.ts';
import { orderCertificate, RateLimited } from '../src/platform/routing/acme/order-certificate.ts';
import { suggestedRenewal } from '../src/platform/routing/acme/renewal-information.ts';
import { isOrderDue } from '../src/platform/routing/acme/renewal.ts';
import { serve } from '@holdfast/backup/testing/stores/loopback';
import { makeCertificate } from '@holdfast/testing/certificates';

const { signal } = new AbortController();
const HOUR = 3_600_000;

test('a certificate is renewed early when its authority suggests that', async () => {
  const { certificate: input, pem } = await makeCertificate('blog');
  const shown = (...flags: string[]): Buffer => {
    const text = execFileSync('openssl', ['x509', '-noout', ...flags], { input, encoding: 'utf8' });
    return Buffer.from(/[\dA-F:]+$/.exec(text.trim())?.[0].replaceAll(':', '') ?? '', 'hex');
  };
  const id = [shown('-ext', 'authorityKeyIdentifier'), shown('-serial')]
    .map((part) => part.toString('base64url'))
    .join('.');
  const start = new Date(HOUR).toISOString();
  await using authority = await serve(({ url }) => {
    const replies = {
      '/dir': { renewalInfo: `${url.origin}/info` },
      [`/info/${id}`]: { suggestedWindow: { start } },
    };
    return { body: JSON.stringify(replies[url.pathname] ?? {}) };
  });
  assert.equal(await suggestedRenewal(`${authority.endpoint}/older`, pem, signal), undefined);
  const renewAt = await suggestedRenewal(`${authority.endpoint}/dir`, pem, signal);
  const state = { host: 'blog', issued: { begins: 0, expires: 90 * HOUR, directory: 'dir', renewAt } };
  assert.deepEqual(
    [HOUR - 1, HOUR].map((now) => isOrderDue(state, 'dir', now)),
    [false, true],
  );
});

test('an order that is rate limited is not repeated before Retry-After', async () => {
  await using authority = await serve(({ url: { origin, pathname } }) => {
    const headers = { 'content-type': 'application/json', 'replay-nonce': 'nonce', 'retry-after': '10800' };
    if (pathname === '/account') return { status: 429, headers, body: '{ "detail": "too many accounts" }' };
    return {
      headers,
      body: JSON.stringify({ newNonce: `${origin}/nonce`, newAccount: `${origin}/account` }),
    };
  });
  const order = {
    directory: `${authority.endpoint}/dir`,
    host: 'blog.example',
    accountKey: makeAccountKey(),
  };
  const error: unknown = await orderCertificate(order, signal).catch((found: unknown) => found);
  assert.ok(error instanceof RateLimited, String(error));
  const state = { host: 'blog', failure: { count: 1, at: 0, reason: error.message, wait: error.wait } };
  assert.deepEqual(
    [3 * HOUR - 1, 3 * HOUR].map((now) => isOrderDue(state, 'dir', now)),
    [false, true],
  );
});
