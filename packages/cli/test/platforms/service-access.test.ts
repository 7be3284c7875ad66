/** What the objects of a cluster give to each service. e2e/machine/operations/ledger.soak.ts tries the same with real servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keysOf } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';
import { FULL, rendered } from '@holdfast/kubernetes/testing/simulation/rendered';

const SERVICES = {
  web: { image: 'web:1' },
  privacy: { image: 'privacy:1', ledgerAccess: 'erase' },
  cache: { image: 'cache:1', databaseAccount: false },
};
const APP = {
  ...FULL,
  services: SERVICES,
  routes: { '/': 'web' },
};

function secretsOf(spec: object, name: string): string[] {
  const objects = rendered(spec, { isActive: true }).filter(({ metadata }) => metadata.name === name);
  assert.notEqual(objects.length, 0);
  const references = JSON.stringify(objects).matchAll(/"secretKeyRef":(\{[^}]+\})/g);
  return [...references].map(([, text = '']) => {
    const { name: secret, key } = JSON.parse(text) as { name: string; key: string };
    return `${secret}/${key}`;
  });
}

for (const database of [
  { topology: 'single' },
  { topology: 'replication' },
  { topology: 'external', url: { secret: 'own', key: 'url' } },
])
  test(`${database.topology}: a service without a database account gets no secret, and none is made for it`, () => {
    const spec = { ...APP, database };
    assert.notDeepEqual(secretsOf(spec, 'shop-web'), []);
    assert.deepEqual(secretsOf(spec, 'shop-cache'), []);
    const keys = rendered(spec).flatMap(({ kind, data }) => (kind === 'Secret' ? keysOf(data) : []));
    assert.deepEqual(
      keys.filter((key) => key.includes('cache')),
      [],
    );
  });

test('only a service that asks for it gets the URL that can erase', () => {
  const ledgerKeys = (name: string): string[] =>
    secretsOf(APP, name).filter((key) => key.startsWith('shop-ledger/'));
  assert.deepEqual(['shop-web', 'shop-privacy'].map(ledgerKeys), [
    ['shop-ledger/url'],
    ['shop-ledger/erase-url'],
  ]);
});

test('a service without an account cannot ask for one in another way', () => {
  for (const keys of [{ changesSchema: true }, { env: { DSN: { variable: 'DATABASE_URL' } } }]) {
    const services = { ...SERVICES, cache: { ...SERVICES.cache, ...keys } };
    assert.throws(
      () => appFromData({ ...APP, services }),
      /databaseAccount: false|has no variable DATABASE_URL/,
    );
  }
});
