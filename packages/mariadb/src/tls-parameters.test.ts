import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import { tlsModeOf } from './tls-parameters.ts';

const QUERIES = {
  verified: [
    'ssl-mode=VERIFY_IDENTITY sslMode=VERIFY_CA sslmode=verify-full SslMode=VerifyCA ssl_mode=verify_identity',
    'ssl=true ssl=1 ssl TLS=True useSSL=true requireSSL=true useSsl=yes sslaccept=strict encrypt=true',
    'ssl={} ssl={"rejectUnauthorized":true} ssl[rejectUnauthorized]=true ssl=Amazon+RDS',
    'ssl_ca=/ca.pem sslca=/ca.pem sslcert=ca.pem serverSslCert=a ssl_verify_cert=true ssl_disabled=false',
    'trustCertificateKeyStoreUrl=file:a verifyServerCertificate=true ssl-mode=REQUIRED&ssl_verify_identity=1',
    'useSSL=false&sslMode=VERIFY_CA ssl=false&ssl=true a=b;useSSL=true a=b&amp;useSSL=true',
  ],
  required: [
    'ssl-mode=REQUIRED sslmode=require sslMode=trust sslMode=PREFERRED tls=skip-verify',
    'sslaccept=accept_invalid_certs ssl={"rejectUnauthorized":false} ssl_mode=REQUIRED&ssl_ca=/ca.pem',
    'useSSL=true&verifyServerCertificate=false useSsl=true&trustServerCertificate=true',
  ],
  none: [
    ' charset=utf8mb4&parseTime=true ssl-mode=DISABLED sslmode=disable useSSL=false ssl=0 tls=false',
    'ssl_disabled=true useSSL=false&enabledTLSProtocols=TLSv1.2 SslMode=None classLoader=a',
  ],
};

test("TLS is asked for in any driver's spelling, and verified unless the URL says otherwise", () => {
  for (const [mode, lines] of Object.entries(QUERIES))
    for (const query of lines.join(' ').split(' ')) assert.equal(tlsModeOf(query) ?? 'none', mode, query);
});

test('a mode that is unknown is refused', () => {
  for (const query of ['tls=custom', 'sslMode=VERIFY', 'useSSL=ture'])
    assert.throws(() => tlsModeOf(query), UserError, query);
});
