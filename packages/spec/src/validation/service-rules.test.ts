import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '../parse.ts';

test('spreadReads is refused where no proxy of Holdfast could use it', () => {
  const parse = (database: object | undefined, web: object = {}) =>
    appFromData({ name: 'shop', services: { web: { run: 'web', spreadReads: true, ...web } }, database });
  for (const topology of ['single', 'replication', 'galera'])
    assert.equal(parse({ topology }).services[0]?.spreadReads, true);
  assert.throws(() => parse(undefined), /services.web.spreadReads.*a database that Holdfast runs/);
  assert.throws(
    () => parse({ topology: 'replication' }, { databaseProxy: false }),
    /spreadReads.*the SQL proxy/,
  );
  assert.throws(() => parse({ topology: 'galera', writers: 'all' }), /spreadReads.*already use all servers/);
});
