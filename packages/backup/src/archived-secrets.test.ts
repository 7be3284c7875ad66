import assert from 'node:assert/strict';
import { test } from 'node:test';
import { archivedSecrets } from './archived-secrets.ts';

const encoded = (text: string): string => Buffer.from(text).toString('base64');
const to = 's3://backups';
const SECRETS = {
  s3: { AWS_ACCESS_KEY_ID: encoded('id'), AWS_SECRET_ACCESS_KEY: encoded('hidden'), other: encoded('a') },
  uploads: { url: encoded('s3://id:hidden@uploads') },
  mail: { AWS_ACCESS_KEY_ID: encoded('of another account') },
};

test("the store's credentials are left out, also where another secret repeats them", () => {
  assert.deepEqual(archivedSecrets(SECRETS, { to, secret: 's3' }, { AWS_SECRET_ACCESS_KEY: 'hidden' }), {
    s3: { other: encoded('a') },
    mail: SECRETS.mail,
  });
  assert.deepEqual(archivedSecrets(SECRETS, { to }, {}), SECRETS);
});

test('userSecrets: false leaves all of them out', () => {
  assert.equal(archivedSecrets(SECRETS, { to, userSecrets: false }, {}), undefined);
});

test('the same holds for the key of another store', () => {
  const secrets = {
    azure: { AZURE_STORAGE_KEY: encoded('key') },
    uploads: { url: encoded('AccountKey=key') },
  };
  assert.equal(
    archivedSecrets(secrets, { to: 'azure://shop/backups', secret: 'azure' }, { AZURE_STORAGE_KEY: 'key' }),
    undefined,
  );
});
