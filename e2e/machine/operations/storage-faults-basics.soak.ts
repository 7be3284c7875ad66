/** A single server whose volume comes back as something else. More faults are in storage-faults.soak.ts. */
import assert from 'node:assert/strict';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { accept, addEntry, appWith, assertRefused, restore, snapshot } from './storage.ts';

test('a single server does not start on older or empty data until it is put back or accepted', async () => {
  await using app = await appWith('single');
  await app.must('up', '--detach');
  await app.must('down');
  const older = snapshot(app, 'older');
  await app.must('up', '--detach');
  await addEntry(app, 1);
  await app.must('down');
  const latest = snapshot(app, 'latest');

  await restore(app, older);
  await assertRefused(app, 'is older');
  await assertRefused(app, 'is older', ['status']);
  await assertRefused(app, 'is older', ['database', 'status']);
  await app.must('down');
  await restore(app, latest);
  await app.must('up', '--detach');
  assert.equal(await addEntry(app, 2), 2);
  assert.equal((await app.run(['database', 'switchover', '--to', 'database'])).code, 2);
  await app.must('down');

  await rm(app.state.database, { recursive: true });
  await mkdir(join(app.state.database, 'data'), { recursive: true });
  await assertRefused(app, 'is empty');
  assert.deepEqual(await readdir(app.state.database, { recursive: true }), ['data']);
  await accept(app);
  assert.equal(await addEntry(app, 3), 1, 'the migrations have run on the new database');
});
