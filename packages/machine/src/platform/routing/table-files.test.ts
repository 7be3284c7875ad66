import assert from 'node:assert/strict';
import { appendFile, mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { tableAfterHandoff, toWireTable, type ReplicatedTable } from '@holdfast/router/handoff';
import { draftOf, tableFromDraft } from '@holdfast/router/testing';
import { TableEncodings, type Member } from '@holdfast/sessions/protocol';
import { TableFiles } from './table-files.ts';

const [A, B] = ['a', 'b'].map((id): Member => ({ id, incarnation: `${id}/1`, url: id, http: id }));

/** Returns the first table, and those that follow as one slot at a time is handed off. */
function tables(count: number): ReplicatedTable[] {
  assert.ok(A !== undefined && B !== undefined);
  const draft = draftOf(undefined, [A, B]);
  draft.owners.fill(0);
  draft.seconds.fill(1);
  const found = [tableFromDraft(undefined, draft, { service: 'login' })];
  for (let slot = 0; found.length < count; slot += 1)
    found.push(tableAfterHandoff(found.at(-1) ?? assert.fail(), { to: B, as: 'owner' }, [slot]));
  return found;
}

async function publish(files: TableFiles, table: ReplicatedTable): Promise<void> {
  await files.publish(table, `epoch ${table.epoch}`, new TableEncodings(toWireTable(table)).changes);
}

async function reopened(folder: string): Promise<TableFiles> {
  const files = new TableFiles(folder);
  await files.open();
  return files;
}

/** Returns a folder with these tables, as a killed controller would leave them. */
async function killed(published: readonly ReplicatedTable[]): Promise<AsyncDisposable & { folder: string }> {
  const folder = await mkdtemp(join(tmpdir(), 'table-files-'));
  const files = await reopened(folder);
  for (const table of published) await publish(files, table);
  return { folder, [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
}

const JOURNAL = 'login.table.jsonl';

test('tables and their history survive a restart', async () => {
  const published = tables(5);
  await using state = await killed(published);
  const journal = await readFile(join(state.folder, JOURNAL), 'utf8');
  assert.equal(journal.split('\n').length - 1, 4);
  const files = await reopened(state.folder);
  assert.deepEqual(files.get('login'), published.at(-1));
  assert.deepEqual(
    files.history('login').map(({ epoch, reason }) => [epoch, reason]),
    [5, 4, 3, 2, 1].map((epoch) => [epoch, `epoch ${epoch}`]),
  );
});

test('a partial line from a killed controller is ignored, and nothing after it is lost', async () => {
  const published = tables(6);
  await using state = await killed(published.slice(0, 4));
  const path = join(state.folder, JOURNAL);
  const text = await readFile(path, 'utf8');
  await truncate(path, text.length - 20);
  const files = await reopened(state.folder);
  assert.equal(files.get('login')?.epoch, 3);
  for (const table of published.slice(3)) await publish(files, table);
  assert.deepEqual((await reopened(state.folder)).get('login'), published.at(-1));
});

test('lines that are older than the full table are skipped', async () => {
  const published = tables(6);
  await using state = await killed(published.slice(0, 4));
  const path = join(state.folder, JOURNAL);
  const old = await readFile(path, 'utf8');
  // The next controller writes its first table in full, and dies before it removes the journal.
  await publish(await reopened(state.folder), published[4] ?? assert.fail());
  assert.deepEqual(await readdir(state.folder), ['login.table.json']);
  await writeFile(path, old);
  const files = await reopened(state.folder);
  assert.deepEqual(files.get('login'), published[4]);
  await publish(files, published[5] ?? assert.fail());
  assert.deepEqual((await reopened(state.folder)).get('login'), published[5]);
});

test('a table that does not follow the active one is rejected', async () => {
  const [first, second] = tables(2);
  assert.ok(first !== undefined && second !== undefined);
  await using state = await killed([first, second]);
  const files = await reopened(state.folder);
  await assert.rejects(publish(files, { ...second }), /does not follow/);
});

test('a table is written in full periodically, so that the journal stays short', async () => {
  await using state = await killed(tables(300));
  const lines = (await readFile(join(state.folder, JOURNAL), 'utf8')).split('\n').length - 1;
  assert.equal(lines, 42);
  await appendFile(join(state.folder, JOURNAL), '{"at":1');
  assert.equal((await reopened(state.folder)).get('login')?.epoch, 300);
});
