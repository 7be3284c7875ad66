import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceStatus } from '@holdfast/engine/status';
import { schemaHint } from './schema-hint.ts';

const dead: InstanceStatus = {
  id: 'web-1',
  state: 'dead',
  pid: null,
  address: '',
  incarnation: '',
  since: 0,
  failures: 2,
  failed: true,
};

function hint(line: string, state = 'dead'): Promise<string | undefined> {
  const web = { name: 'web', stateful: false, wanted: 1, ready: 0, instances: [{ ...dead, state }] };
  return schemaHint({ services: [web] }, () => Promise.resolve(['Error:', line, '    at Socket']));
}

test('a service that creates tables at startup gets a hint on how to do so', async () => {
  const refused = "CREATE command denied to user 'holdfast-service-web'@'127.0.0.1' for table `shop`.`t`";
  assert.match((await hint(refused)) ?? '', /migrations: \{ run: .*services\.web\.changesSchema: true/s);
  assert.equal(await hint(refused, 'ready'), undefined);
  assert.equal(await hint("CREATE command denied to user 'root'@'localhost'"), undefined);
});

test('a service that creates the database at startup gets a hint that it exists', async () => {
  const refused = "Access denied for user 'holdfast-service-web'@'127.0.0.1' to database 'shop'";
  assert.match((await hint(refused)) ?? '', /leave CREATE DATABASE out.*services\.web\.changesSchema: true/s);
  assert.equal(await hint("Access denied for user 'root'@'localhost' to database 'shop'"), undefined);
});
