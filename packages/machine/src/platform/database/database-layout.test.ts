import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { keepLayout, migrateLayout } from './database-layout.ts';
import { openStateFolder } from '../state/open-state-folder.ts';
import { leaseFolder, stateFolder, type StateFolder } from '../state/state-folder.ts';
import { stateVersion } from '../state/state-version.ts';

function put(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');

function temporary(t: TestContext, parent = tmpdir()): string {
  const folder = mkdtempSync(join(parent, 'holdfast-test-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** @param disk the real location of the first member's folder */
async function ofVersion1(t: TestContext, disk?: string): Promise<StateFolder> {
  const state = stateFolder(temporary(t));
  put(join(state.root, 'version.json'), '{"version": 1}');
  if (disk !== undefined) symlinkSync(disk, state.database);
  await openStateFolder(state);
  put(join(state.database, 'lease', '7'), 'lease');
  put(join(state.database, 'members', 'database-2', 'data'), 'rows');
  return state;
}

function assertReachable(state: StateFolder): void {
  assert.equal(stateVersion(state.root), 2);
  assert.equal(read(leaseFolder(state), '7'), 'lease');
  assert.equal(read(state.databaseMembers, 'database-2', 'data'), 'rows');
}

test('lease and members leave the folder of the first member, and survive its removal', async (t) => {
  const state = await ofVersion1(t);
  assert.equal(read(leaseFolder(state), '7'), 'lease', 'before the migration');
  await migrateLayout(state, true);
  assertReachable(state);
  rmSync(state.database, { recursive: true });
  keepLayout(state);
  assertReachable(state);
});

test('an interrupted migration is finished', async (t) => {
  const state = await ofVersion1(t);
  renameSync(join(state.database, 'lease'), state.databaseLease);
  await migrateLayout(state, true);
  keepLayout(state);
  assertReachable(state);
});

test('folders that a restored snapshot brings back are not used', async (t) => {
  const state = await ofVersion1(t);
  await migrateLayout(state, true);
  rmSync(state.database, { recursive: true });
  put(join(state.database, 'lease', '3'), 'older lease');
  put(join(state.database, 'members', 'database-2', 'data'), 'older rows');
  await migrateLayout(state, true);
  keepLayout(state);
  assertReachable(state);
});

test('a folder whose members are running is refused, and stays as it is', async (t) => {
  const state = await ofVersion1(t);
  await assert.rejects(migrateLayout(state, false), { name: 'UserError', message: /holdfast down/ });
  assert.deepEqual([stateVersion(state.root), existsSync(state.databaseLease)], [1, false]);
});

test('from another file system the lease is copied, and the members stay', async (t) => {
  const other = '/dev/shm';
  if (!existsSync(other) || statSync(other).dev === statSync(tmpdir()).dev)
    return t.skip('there is no second file system');
  const disk = temporary(t, other);
  const state = await ofVersion1(t, disk);
  await migrateLayout(state, true);
  keepLayout(state);
  assertReachable(state);
  assert.notEqual(statSync(state.databaseLease).dev, statSync(disk).dev);
  assert.equal(statSync(state.databaseMembers).dev, statSync(disk).dev);
});
