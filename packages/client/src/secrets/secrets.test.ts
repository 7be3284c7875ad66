import assert from 'node:assert/strict';
import { test } from 'node:test';
import { neededSecrets } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { requireSecretNames } from './secrets.ts';

test('a name cannot leave the folder of secrets, and a value given as a key is not repeated', () => {
  for (const name of ['..', 'a/b', '', 'A'])
    assert.throws(() => requireSecretNames(name, 'key'), /a secret's name/);
  for (const key of ['..', '.', '../a', '', 'key=hunter2'])
    assert.throws(() => requireSecretNames('mail', key), { message: /^a key has(?!.*hunter2)/ });
});

test('every key of the file that names a secret is found', () => {
  const web = {
    image: 'web:1',
    env: { A: { secret: 'a', key: 'k' } },
    files: { '/b': { secret: 'b', key: 'k' } },
    envFrom: [{ secret: 'c' }, { configMap: 'other' }],
  };
  const names = (rest: object): string[] => [
    ...new Set(
      neededSecrets(appFromData({ name: 'shop', services: { web }, ...rest })).map(({ secret }) => secret),
    ),
  ];
  const external = {
    topology: 'external',
    url: { secret: 'd', key: 'url' },
    replicas: { secret: 'e', key: 'urls' },
  };
  assert.deepEqual(names({ database: external, router: { tls: { secret: 'f', extraSecrets: ['g'] } } }), [
    'a',
    'b',
    'c',
    'd',
    'e',
    'f',
    'g',
  ]);
  assert.deepEqual(
    names({ database: { topology: 'single' }, backup: { to: 's3://bucket/shop', secret: 'h' } }),
    ['a', 'b', 'c', 'h'],
  );
});
