/**
 * Opens an encrypted archive that was written in format version 1. Its key protects nothing else. The data of its base backups is
 * left out, because that is mariadb-backup's own format.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Archive } from '../src/archive/archive.ts';
import { endOf, History } from '../src/archive/history.ts';
import { identityOf } from '../src/archive/keys.ts';
import { restorableWindows } from '../src/archive/windows.ts';
import { lastVerification } from '../src/verify/verify.ts';
import stored from './format-1.json' with { type: 'json' };
import { MemoryStore, replayed } from './made-up-log.ts';

const store = new MemoryStore();
for (const [name, content] of Object.entries(stored.objects))
  store.objects.set(name, Buffer.from(content, 'base64'));
const archive = new Archive(store, { identities: [stored.identity], recipients: [] });

test('its log leads from the first base backup through a restore to the end', async () => {
  const history = await History.read(archive);
  const statements: string[] = [];
  const { legs = [] } = (await history.routes(endOf(history.head))).at(-1) ?? {};
  for await (const transaction of replayed(archive, legs)) statements.push(...transaction.statements);
  assert.deepEqual(statements, [
    'CREATE TABLE orders (id INT PRIMARY KEY)',
    'INSERT INTO orders VALUES (1)',
    'INSERT INTO orders VALUES (2)',
  ]);
  assert.equal((await restorableWindows(history)).length, 1);
  assert.equal((await lastVerification(archive))?.tables, 1);
});

test("its state has the secrets, and the seed of the installation's own key", async () => {
  const name = (await archive.head())?.state ?? '';
  const state = await archive.readState(name);
  assert.deepEqual(Object.keys(state.generated), ['web.TOKEN']);
  const own = new Archive(store, { identities: [identityOf(state.key)], recipients: [] });
  assert.deepEqual(await own.readState(name), state);
});
