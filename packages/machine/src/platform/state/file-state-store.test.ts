import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { App } from '@holdfast/spec';
import { fileStateStore } from './file-state-store.ts';
import type { StateFolder } from './state-folder.ts';

const active = { name: 'shop' } as App;
const kept = { scale: { login: 3 }, restarts: { login: 1 } };

test('saved state is loaded, that of 0.4.0 gets a last known good version, and an application in another model version is ignored', async () => {
  await using resources = new AsyncDisposableStack();
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-settings-'));
  resources.defer(() => rm(folder, { recursive: true }));
  const settings = join(folder, 'settings.json');
  const store = fileStateStore({ settings } as StateFolder);
  assert.deepEqual(await store.load(), { scale: {}, restarts: {} });
  const code = { active: { restarts: {} }, accepted: { restarts: {} } };
  await store.save({ ...kept, active, code });
  assert.deepEqual(await store.load(), { ...kept, active, code });

  const [old, next] = ['old', 'next'].map((run) => ({ name: 'login', run }));
  const canaries = { login: { phase: 'aborted', stable: old } };
  await writeFile(
    settings,
    JSON.stringify({ ...kept, inForce: { services: [next] }, contract: '7', canaries, shape: 3 }),
  );
  const converted = await store.load();
  assert.deepEqual(
    [converted.accepted, converted.code?.active],
    [{ services: [old] }, { contract: '7', restarts: kept.restarts }],
  );

  await writeFile(settings, JSON.stringify({ ...kept, inForce: active }));
  assert.deepEqual(await store.load(), kept);
});
