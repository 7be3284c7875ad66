import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { App } from '../../../app/model.ts';
import { fileStateStore } from './file-state-store.ts';
import type { StateFolder } from './state-folder.ts';

const active = { name: 'shop' } as App;
const kept = { scale: { login: 3 }, restarts: { login: 1 } };

test('saved state is loaded, but an application in another model version is ignored', async () => {
  await using resources = new AsyncDisposableStack();
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-settings-'));
  resources.defer(() => rm(folder, { recursive: true }));
  const settings = join(folder, 'settings.json');
  const store = fileStateStore({ settings } as StateFolder);
  assert.deepEqual(await store.load(), { scale: {}, restarts: {} });
  await store.save({ ...kept, active });
  assert.deepEqual(await store.load(), { ...kept, active });
  await writeFile(settings, JSON.stringify({ ...kept, inForce: active }));
  assert.deepEqual(await store.load(), kept);
});
