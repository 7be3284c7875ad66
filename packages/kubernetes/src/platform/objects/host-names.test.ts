import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Container } from 'kubernetes-types/core/v1.js';
import { valueAt } from '@holdfast/base';
import { rendered } from '../../../test/simulation/rendered.ts';
import { ANNOTATIONS } from './names.ts';

function objects(web: object, cache: object = {}, database: object = {}) {
  const services = {
    web: { image: 'web:1', ...web },
    cache: { image: 'cache:1', port: 6379, protocol: 'tcp', databaseAccount: false, ...cache },
  };
  const all = rendered({ name: 'shop', services, database: { topology: 'single', ...database } });
  const found = (name: string) =>
    all.find(({ kind, metadata }) => kind === 'Deployment' && metadata.name === name);
  const pod = (name: string) =>
    valueAt(found(name), 'spec', 'template', 'spec') as {
      hostAliases?: unknown;
      containers: Container[];
      initContainers?: Container[];
    };
  return { all, pod, hash: found('shop-web')?.metadata.annotations?.[ANNOTATIONS.template] };
}

test("the database's name leads to the proxy, only where there is one, and its login is only the proxy's", () => {
  const { pod } = objects(
    { databaseVariables: 'none' },
    {},
    { hostNames: ['db'], logins: { root: { secret: 'old', key: 'ROOT' } } },
  );
  assert.deepEqual(
    [pod('shop-web').hostAliases, pod('shop-cache').hostAliases],
    [[{ ip: '127.0.0.1', hostnames: ['db'] }], undefined],
  );
  assert.doesNotMatch(JSON.stringify(pod('shop-web').containers), /DATABASE|ROOT/);
  assert.match(JSON.stringify(pod('shop-web').initContainers), /"key":"ROOT"/);
});

test('a new name of one service replaces the pods of the others, which look up a Service of this App', () => {
  const named = objects({}, { hostNames: ['my_redis'] });
  assert.notEqual(named.hash, objects({}).hash);
  assert.equal(named.pod('shop-web').initContainers?.[0]?.command?.at(-1), 'shop-cache-stable my_redis');
  assert.ok(
    named.all.some(({ kind, metadata }) => kind === 'Service' && metadata.name === 'shop-cache-stable'),
  );
});

test("the file's DATABASE_URL comes once, after the parts that it is made from", () => {
  const { env = [] } =
    objects({ env: { DATABASE_URL: { template: 'mysql2://${DATABASE_HOST}:${DATABASE_PORT}' } } }).pod(
      'shop-web',
    ).containers[0] ?? {};
  assert.deepEqual(
    env.filter(({ name }) => name.includes('DATABASE_URL')),
    [env.at(-1)],
  );
  assert.equal(env.at(-1)?.value, 'mysql2://$(DATABASE_HOST):$(DATABASE_PORT)');
});
