/**
 * Opens the state folders that earlier releases left after `up`, `scale web=2` and `down`. The fixture has their JSON files
 * only, so the database's data directory counts as lost. No server is started.
 */
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { leaseIn, MachineDataRecord } from '../src/platform/database/data-record.ts';
import { migrateLayout } from '../src/platform/database/database-layout.ts';
import { fileStateStore } from '../src/platform/state/file-state-store.ts';
import { openStateFolder } from '../src/platform/state/open-state-folder.ts';
import { stateFolder } from '../src/platform/state/state-folder.ts';
import { STATE_VERSION, stateVersion } from '../src/platform/state/state-version.ts';
import stored from './state-folders.json' with { type: 'json' };

for (const [release, topology, primary] of [
  ['0.1.0', 'single', null],
  ['0.2.0', 'replication', 'database'],
  ['0.3.0', 'replication', 'database'],
] as const)
  test(`a state folder of ${release} keeps its spec, scale and lease, and shows that it had a database`, async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'holdfast-test-'));
    t.after(() => rm(folder, { recursive: true, force: true }));
    const state = stateFolder(folder);
    for (const [name, content] of Object.entries(stored[release])) {
      await mkdir(dirname(join(state.root, name)), { recursive: true });
      await writeFile(join(state.root, name), JSON.stringify(content));
    }

    await openStateFolder(state);
    const record = new MachineDataRecord(state);
    await record.adopt();
    await migrateLayout(state, true);

    assert.equal(stateVersion(state.root), STATE_VERSION);
    const { active, scale } = await fileStateStore(state).load();
    assert.deepEqual([active?.database?.topology, scale], [topology, { web: 2 }]);
    assert.equal((await leaseIn(state)).primary, primary);
    assert.notEqual(
      await record.read(),
      undefined,
      'without a record, an empty volume would become a new database',
    );
  });
