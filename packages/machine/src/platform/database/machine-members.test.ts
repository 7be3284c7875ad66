import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { FileLeaseStore, type LeaseChange } from '@holdfast/mariadb-ha/cluster';
import { DATABASE } from '../processes/process-record.ts';
import type { ProcessTable } from '../processes/process-table.ts';
import { leaseFolder, stateFolder } from '../state/state-folder.ts';
import { MachineMembers } from './machine-members.ts';

/** Begins the change to a single server while a second one is the primary, and returns the switchover that it requested. */
async function requestedSwitchover(t: TestContext, lease: LeaseChange): Promise<string | null> {
  const state = stateFolder(mkdtempSync(join(tmpdir(), 'holdfast-test-')));
  t.after(() => rmSync(state.root, { recursive: true, force: true }));
  const store = new FileLeaseStore(leaseFolder(state));
  await store.change(await store.read(), { primary: 'database-2', state: 'active', ...lease });

  const agent = { id: 'database-2', template: 'agent' };
  const table = { all: () => [agent], get: () => agent, isRunning: () => true } as unknown as ProcessTable;
  const hurry = new AbortController();
  // No agent responds here, so the wait is ended after its first round.
  const read = t.mock.method(FileLeaseStore.prototype, 'read');
  read.mock.mockImplementationOnce(() => {
    hurry.abort();
    return store.read();
  }, 1);
  const members = new MachineMembers({ table, state, searchPath: '' }, () => undefined, hurry.signal);
  await assert.rejects(
    members.leaveToFirst(hurry.signal, (work) => work()),
    /database-2 is still the primary/,
  );
  return (await store.read()).wanted;
}

test('the change to a single server requests a switchover to the first server', async (t) => {
  assert.equal(await requestedSwitchover(t, {}), DATABASE);
});

test("it requests none while the members are blocked, because that would count as the operator's choice of the data", async (t) => {
  assert.equal(await requestedSwitchover(t, { blocked: 'two volumes are lost' }), null);
});
