import assert from 'node:assert/strict';
import { X509Certificate, createPrivateKey } from 'node:crypto';
import { test } from 'node:test';
import { makeGroupCertificate } from './group-certificate.ts';

test('servers share a self-signed certificate that never expires, with its key', () => {
  const pem = makeGroupCertificate();
  const certificate = new X509Certificate(pem);
  assert.equal(certificate.verify(certificate.publicKey), true);
  assert.equal(certificate.checkPrivateKey(createPrivateKey(pem)), true);
  assert.equal(certificate.ca, true);
  assert.match(certificate.validTo, /9999/);
  assert.notEqual(new X509Certificate(makeGroupCertificate()).serialNumber, certificate.serialNumber);
});
