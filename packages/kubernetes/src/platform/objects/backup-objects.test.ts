import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NOT_RESTORED_YET } from '@holdfast/backup/status';
import { valueAt } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';
import { surroundings } from '../../../test/simulation/rendered.ts';
import type { Secret } from '../observe/kinds.ts';
import { agentJob } from '../volumes/agent-job.ts';
import { foundationLayer } from './application-objects.ts';
import { backupObjects, type BackupInput } from './backup-objects.ts';
import { SECRET_LABEL } from './names.ts';

/** Returns the names of the user's Secrets that the pod mounts. `secret set` has written all but `vault`. */
function mounted(backup: object = {}, more: Partial<BackupInput> = {}): string[] {
  const env = { MAIL: { secret: 'mail', key: 'password' }, OTHER: { secret: 'vault', key: 'token' } };
  const app = appFromData({
    name: 'shop',
    services: { web: { image: 'web:1', env } },
    database: { topology: 'single' },
    backup: { to: 's3://backups/shop', secret: 's3', ...backup },
  });
  const secret = (name: string): Secret => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, labels: name === 'vault' ? {} : { [SECRET_LABEL]: 'true' } },
  });
  const text = JSON.stringify(backupObjects({ ...surroundings(), app, secret, ...more }));
  return [...text.matchAll(/holdfast-secrets\/([\w-]+)/g)].map(([, name = '']) => name);
}

test('the backup pod mounts only the Secrets that the services use and `secret set` has written', () => {
  assert.deepEqual(mounted(), ['mail']);
  assert.deepEqual(mounted({ userSecrets: false }), []);
  assert.deepEqual(mounted({}, { restore: { hold: NOT_RESTORED_YET, copyOf: undefined } }), []);
});

test("a volume agent holds a certificate that the backup pod has too, and that is not the database's", () => {
  const app = appFromData({
    name: 'shop',
    services: { web: { image: 'web:1', volumes: { files: { path: '/files' } } } },
    database: { topology: 'replication' },
    backup: { to: 's3://backups/shop' },
  });
  let made = 0;
  const context = surroundings({ certificate: () => `certificate ${(made += 1)}` });
  const objects = foundationLayer(app, context).map(({ manifest }) => manifest);
  const certificatesOf = (pod: unknown): unknown[] =>
    objects
      .filter(({ kind, metadata }) => kind === 'Secret' && JSON.stringify(pod).includes(`"${metadata.name}"`))
      .flatMap((secret) => valueAt(secret, 'data', 'group.pem') ?? []);
  const ofWorkload = (kind: string): unknown[] =>
    certificatesOf(
      valueAt(
        objects.find((one) => one.kind === kind),
        'spec',
        'template',
        'spec',
        'volumes',
      ),
    );
  const [volume = assert.fail()] = app.volumes ?? [];
  const request = { purpose: 'snapshot', volume: 'files', expires: 0 } as const;
  const ofAgent = certificatesOf(
    agentJob({ ...context, app, volume, request, name: 'agent', ordinal: undefined, node: undefined }),
  );
  assert.equal(ofAgent.length, 1);
  assert.deepEqual(ofWorkload('Deployment'), [...ofWorkload('StatefulSet'), ...ofAgent]);
  assert.notDeepEqual(ofAgent, ofWorkload('StatefulSet'));
});
