import assert from 'node:assert/strict';
import { cp, mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { storedData, writeStamp, type DataStamp } from './data-stamp.ts';
import { DataGuard } from './data-guard.ts';
import { acceptance, EXISTED } from './data-record.ts';

/** A folder with data, and a server that does what it is told. */
async function guarded(t: TestContext, record?: DataStamp) {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-test-'));
  t.after(() => rm(folder, { recursive: true, force: true }));
  const data = join(folder, 'data');
  await mkdir(join(data, 'mysql'), { recursive: true });
  await writeFile(join(data, 'ibdata1'), '');
  const world = { record, lsn: 1, isReadOnly: false, isKilled: false };
  const guard = new DataGuard({
    folder,
    records: {
      read: async () => world.record,
      write: async (next) => {
        world.record = next;
      },
    },
    process: { run: { failures: 0, readyAt: 0 }, signal: () => (world.isKilled = true) },
    async query(sql) {
      world.isReadOnly ||= sql.includes('read_only');
      return world.lsn;
    },
  });
  return { folder, data, world, guard };
}

test('the epoch rises at a start, with writes and at a stop, and not while the server is idle', async (t) => {
  const { folder, world, guard } = await guarded(t);
  const epochs = [];
  for (const step of ['beforeStart', 'poll', 'poll', 'write', 'poll', 'afterStop'] as const) {
    if (step === 'write') world.lsn += 1;
    else await guard[step]();
    epochs.push(world.record?.epoch);
  }
  assert.deepEqual(epochs, [1, 2, 2, 2, 3, 4]);
  assert.deepEqual((await storedData(folder)).stamp, world.record);
});

test('a record without a history accepts any data, but not an empty directory', async (t) => {
  const { data, guard } = await guarded(t, EXISTED);
  assert.equal(await guard.check(), true);
  await rm(data, { recursive: true });
  assert.equal(await guard.check(), false);
});

test("a member becomes a single server with its lease's stamp, or without a stamp if it has that history", async (t) => {
  const record = { history: 'h', epoch: 3, isSingle: false };
  const { folder, world, guard } = await guarded(t, record);
  assert.equal(await guard.check(), false);
  await writeFile(join(folder, 'history'), 'h');
  assert.equal(await guard.check(), true);
  await writeStamp(folder, { ...record, epoch: 2 });
  await assert.rejects(guard.beforeStart(), /older/);
  await writeStamp(folder, record);
  await guard.beforeStart();
  assert.deepEqual(world.record, { history: 'h', epoch: 4, isSingle: true });
});

test('accepted data begins a new history, so the data that was given up is refused from then on', async (t) => {
  const { folder, world, guard } = await guarded(t, acceptance('new'));
  const givenUp = { history: 'old', epoch: 9, isSingle: true };
  await writeStamp(folder, givenUp);
  await guard.beforeStart();
  assert.deepEqual(world.record, { history: 'new', epoch: 1, isSingle: true });
  await writeStamp(folder, givenUp);
  assert.equal(await guard.check(), false);
});

test('a copy that replaces the data of a running server is not stamped, even if it is as recent', async (t) => {
  const { folder, data, world, guard } = await guarded(t);
  await guard.beforeStart();
  await guard.poll();
  const { stamp } = await storedData(folder);
  await rename(data, `${data}.open`);
  await cp(`${data}.open`, data, { recursive: true });
  await guard.poll();
  await guard.afterStop();
  assert.deepEqual((await storedData(folder)).stamp, stamp);
  assert.deepEqual([world.isReadOnly, world.isKilled, await guard.check()], [true, false, false]);
  world.record = acceptance('new');
  await guard.poll();
  assert.equal(world.isKilled, true);
});

test('a server that is killed because its data was accepted is not ready until it has started again', async (t) => {
  const { folder, world, guard } = await guarded(t);
  const state = () => guard.stateOf('database', () => ({ state: 'ready' })).state;
  await guard.beforeStart();
  await writeStamp(folder, { history: 'other', epoch: 1, isSingle: true });
  await guard.poll();
  assert.equal(state(), 'failed');
  world.record = acceptance('new');
  await guard.poll();
  assert.deepEqual([world.isKilled, state()], [true, 'starting']);
  await guard.beforeStart();
  assert.equal(state(), 'ready');
});
