import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCompact, type ReplicatedTable } from '@holdfast/router/handoff';
import { TABLE_KEY } from '@holdfast/router/plan';
import { draftOf, tableFromDraft } from '@holdfast/router/testing';
import { givingInstance } from '@holdfast/sessions/testing/giving-instance';
import { AppSessions, type SessionInput } from './app-sessions.ts';
import type { ConfigMap } from '../observe/kinds.ts';

const MEMBER = { id: 'web-1', incarnation: 'first', url: 'http://127.0.0.1:1', http: 'http://127.0.0.1:2' };

function table(after: number): ReplicatedTable {
  const draft = draftOf(undefined, [MEMBER]);
  draft.owners.fill(0);
  return tableFromDraft(undefined, draft, { service: 'web', after });
}

function stored(table: ReplicatedTable, resourceVersion: string): ConfigMap {
  const data = { [TABLE_KEY]: JSON.stringify(encodeCompact(table)) };
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'shop-web-owners', resourceVersion },
    data,
  };
}

function sessions(mayAct = () => true): AppSessions {
  return new AppSessions({ wake: () => undefined, mayAct, onError: () => undefined });
}

function publish(table: ReplicatedTable) {
  return { kind: 'publish-table', table, moved: 0, reason: 'a test' } as const;
}

/** The only member has disappeared. */
const ALONE: SessionInput = { instances: [], pods: [], tokens: { web: 'a token of sixteen' } };

test('a table replaces the version that the reconciliation saw, and is active before the cache shows it', async () => {
  const app = sessions();
  const maps = [stored(table(4), '17')];
  assert.equal(app.tables(maps)['web']?.epoch, 5);
  const versions: unknown[] = [];
  await app.apply(publish(table(5)), (_, version) => {
    versions.push(version);
    return Promise.resolve('18');
  });
  assert.deepEqual(versions, ['17']);
  assert.equal(app.tables(maps)['web']?.epoch, 6);
});

test('a step planned before another table was stored still has the earlier table as its precondition', async () => {
  const app = sessions();
  app.tables([stored(table(4), '17')]);
  const versions: unknown[] = [];
  const write = (_: object, version: string | undefined): Promise<string> => {
    versions.push(version);
    return Promise.resolve('18');
  };
  await app.apply(publish(table(5)), write);
  await app.apply(publish(table(6)), write);
  assert.deepEqual(versions, ['17', '17'], 'the API server refuses the second one');
});

test('a reconciliation that started before a table became active plans no other', async () => {
  const app = sessions();
  app.tables([stored(table(4), '17')]);
  await app.apply(publish(table(5)), () => Promise.resolve('18'));
  assert.equal((await app.observe(ALONE)).handOvers['web']?.isBusy, true);
});

test('a controller that has lost the leadership writes nothing', async () => {
  const app = sessions(() => false);
  app.tables([stored(table(4), '17')]);
  await assert.rejects(
    app.apply(publish(table(5)), () => assert.fail('it was written')),
    /may no longer be the leader/,
  );
});

test('a corrupt table counts as missing', () => {
  const damaged = { ...stored(table(4), '17'), data: { [TABLE_KEY]: '{"copies":{"planes":1}}' } };
  assert.deepEqual(sessions().tables([damaged]), {});
});

test('a member whose pod has disappeared is missing, and does not immediately count as ended', async () => {
  const app = sessions();
  app.tables([stored(table(4), '17')]);
  const { handOvers } = await app.observe(ALONE);
  assert.deepEqual(
    handOvers['web']?.missing?.map(({ incarnation }) => incarnation),
    ['first'],
  );
});

test('each table of one handoff replaces the previous one', async () => {
  await using giver = await givingInstance('web-1');
  const to = { ...MEMBER, id: 'web-2', incarnation: 'second' };
  const draft = draftOf(undefined, [giver.member, to]);
  draft.owners.fill(0);
  const before = tableFromDraft(undefined, draft, { service: 'web' });
  const { promise: isOver, resolve: wake } = Promise.withResolvers<void>();
  const app = new AppSessions({ wake, mayAct: () => true, onError: (error) => assert.fail(String(error)) });
  app.tables([stored(before, '17')]);
  await app.observe(ALONE);
  const versions: unknown[] = [];
  const about = { kind: 'hand-over', service: 'web', epoch: 2, as: 'owner', reason: 'a test' } as const;
  await app.apply({ ...about, from: giver.member, to, slots: [1, 2, 3], atATime: 1 }, (_, version) => {
    versions.push(version);
    return Promise.resolve(String(17 + versions.length));
  });
  await isOver;
  assert.deepEqual(versions, ['17', '18', '19']);
});

test('a reconciliation that sees a table being sent is followed by another', async () => {
  const app = sessions();
  const nobody = tableFromDraft(undefined, draftOf(undefined, []), { service: 'web', after: 4 });
  app.tables([]);
  await app.observe(ALONE);
  await app.apply(publish(nobody), () => Promise.resolve('18'));
  app.tables([]);
  const { isBusy, isPublishing, missing } = (await app.observe(ALONE)).handOvers['web'] ?? {};
  assert.deepEqual([isBusy, isPublishing, missing], [false, true, []]);
  assert.ok(app.pause !== undefined);
});

test('a table that was built here is replaced by the stored one, which is then decoded only once', async () => {
  const app = sessions();
  app.tables([stored(table(4), '17')]);
  const built = table(5);
  await app.apply(publish(built), () => Promise.resolve('18'));
  const maps = [stored(built, '18')];
  const decoded = app.tables(maps)['web'];
  assert.notEqual(decoded, built);
  assert.deepEqual(decoded, built);
  assert.equal(app.tables(maps)['web'], decoded);
});
