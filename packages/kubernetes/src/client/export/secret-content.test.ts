import assert from 'node:assert/strict';
import { test } from 'node:test';
import { migrationFilesMap } from '../deploy/migration-files.ts';
import { refuseSecrets, type ExportContent } from './secret-content.ts';

const NOTHING: ExportContent = { spec: { name: 'shop', services: {} }, mounted: [], uploads: [] };

function mounting(file: string, text: string): Partial<ExportContent> {
  return { mounted: [{ service: 'web', path: '/etc/app', file, content: Buffer.from(text) }] };
}

function web(service: object): Partial<ExportContent> {
  return { spec: { name: 'shop', services: { web: service } } };
}

test('secrets are refused with what to create, and without their value', () => {
  const flyway = { 'flyway.conf': 'flyway.placeholders.admin_password=hunter2\n' };
  for (const content of [
    ...['.env', 'config/.env.production', 'prod.env', 'tls.key', '.holdfast/secrets/a/b'].map((file) =>
      mounting(file, 'hunter2'),
    ),
    ...[
      '-----BEGIN RSA PRIVATE KEY-----\nhunter2',
      'PASSWD = hunter2',
      '{ "apiKey": "hunter2" }',
      "'password' => 'hunter2',",
      'url: redis://:hunter2@cache',
    ].map((text) => mounting('app.conf', text)),
    web({ envFrom: [{ secret: 'mail' }, { file: 'settings' }] }),
    web({ env: { MAIL_PASSWORD: { value: 'hunter2' } } }),
    web({ files: { '/etc/app': { value: 'token: hunter2' } } }),
    {
      spec: {
        ...NOTHING.spec,
        database: { topology: 'external' as const, url: { value: 'mysql://shop:hunter2@db/shop' } },
      },
    },
    { uploads: [migrationFilesMap({ name: 'shop', namespace: 'a' }, flyway)] },
  ])
    assert.throws(
      () => refuseSecrets({ ...NOTHING, ...content }),
      ({ message }: Error) =>
        /create secret generic shop-|Create a ConfigMap/.test(message) && !message.includes('hunter2'),
      JSON.stringify(content),
    );
});

test('references to secrets, and settings about them, are exported', () => {
  for (const content of [
    ...[
      'password = ${DATABASE_PASSWORD}',
      'password =\nhost = db',
      'password: ""',
      'password_min_length = 8',
      'require_password: true',
      'url = mysql://shop:${PASSWORD}@db',
      'proxy_pass http://web:8080/@me;',
      '-----BEGIN CERTIFICATE-----',
    ].map((text) => mounting('app.conf', text)),
    web({ env: { PASSWORD: { secret: 'mail', key: 'password' } }, envFrom: [{ secret: 'mail' }] }),
  ])
    assert.doesNotThrow(() => refuseSecrets({ ...NOTHING, ...content }), JSON.stringify(content));
});
