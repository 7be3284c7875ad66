import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { keepLayout, migrateLayout, moveIdentity } from './database-layout.ts';
import { openStateFolder } from '../state/open-state-folder.ts';
import { identityFile, leaseFolder, stateFolder, type StateFolder } from '../state/state-folder.ts';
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
  put(join(state.database, 'database-2.identity'), 'old server');
  return state;
}

function assertReachable(state: StateFolder): void {
  assert.equal(stateVersion(state.root), 2);
  for (const lease of [leaseFolder(state), join(state.database, 'lease')])
    assert.equal(read(lease, '7'), 'lease');
  for (const members of [state.databaseMembers, join(state.database, 'members')])
    assert.equal(read(members, 'database-2', 'data'), 'rows');
}

test('lease and members leave the folder of the first member, and survive its removal', async (t) => {
  const state = await ofVersion1(t);
  assert.equal(read(leaseFolder(state), '7'), 'lease', 'before the migration');
  await migrateLayout(state, false);
  assertReachable(state);
  rmSync(state.database, { recursive: true });
  keepLayout(state);
  assertReachable(state);
  assert.equal(readlinkSync(join(state.database, 'lease')), '../database-lease');
});

test('an interrupted migration is finished, also when an old agent has made the lease folder again', async (t) => {
  const state = await ofVersion1(t);
  renameSync(join(state.database, 'lease'), state.databaseLease);
  mkdirSync(join(state.database, 'lease'));
  await migrateLayout(state, false);
  keepLayout(state);
  assertReachable(state);
});

test('folders that a restored snapshot brings back are set aside', async (t) => {
  const state = await ofVersion1(t);
  await migrateLayout(state, true);
  rmSync(state.database, { recursive: true });
  put(join(state.database, 'lease', '3'), 'older lease');
  put(join(state.database, 'members', 'database-2', 'data'), 'older rows');
  await migrateLayout(state, true);
  keepLayout(state);
  assertReachable(state);
  const [lease = '', members = ''] = readdirSync(state.database).filter((name) => name.includes('.unused-'));
  assert.equal(read(state.database, lease, '3'), 'older lease');
  assert.equal(read(state.database, members, 'database-2', 'data'), 'older rows');
});

test('agents of both versions see the identities of each other', async (t) => {
  const state = await ofVersion1(t);
  await migrateLayout(state, false);
  const [former, place] = [join(state.database, 'database-2.identity'), identityFile(state, 'database-2')];
  const replace = (path: string, text: string): void => {
    put(`${path}.next`, text);
    renameSync(`${path}.next`, path);
  };
  replace(former, 'restarted by the old agent');
  assert.equal(read(place), 'restarted by the old agent');
  moveIdentity(state, 'database-2');
  assert.equal(read(former), 'restarted by the old agent');
  replace(place, 'new server');
  assert.equal(read(former), 'new server');
});

test('from another file system the lease moves once no agent runs, and the members stay', async (t) => {
  const other = '/dev/shm';
  if (!existsSync(other) || statSync(other).dev === statSync(tmpdir()).dev)
    return t.skip('there is no second file system');
  const disk = temporary(t, other);
  const state = await ofVersion1(t, disk);
  for (const isIdle of [false, true]) {
    await migrateLayout(state, isIdle);
    keepLayout(state);
    assertReachable(state);
    assert.equal(statSync(state.databaseLease).dev === statSync(disk).dev, !isIdle);
  }
  assert.equal(statSync(state.databaseMembers).dev, statSync(disk).dev);
});
