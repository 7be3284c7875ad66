import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { InstanceObservation } from '@holdfast/engine/platform';
import { draftOf, tableFromDraft } from '@holdfast/router/testing';
import type { Member } from '@holdfast/sessions/protocol';
import { MachineRouter } from './machine-router.ts';
import { MachineSessions } from './machine-sessions.ts';
import { ProcessTable } from '../processes/process-table.ts';
import { stateFolder } from '../state/state-folder.ts';
import { openStateFolder } from '../state/open-state-folder.ts';
import { TableFiles } from './table-files.ts';

const member: Member = { id: 'a', incarnation: 'a/1', url: 'a', http: 'a' };

test('a table that a handoff has superseded is dropped silently, so that the next reconciliation plans again', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'machine-sessions-'));
  try {
    const state = stateFolder(folder);
    await openStateFolder(state);
    const table = new ProcessTable(state.processes, 'test');
    const tables = new TableFiles(state.routing);
    const router = new MachineRouter({ table, tables, state, searchPath: '' });
    const sessions = new MachineSessions({ table, tables, router, state, wake: () => undefined });
    const draft = draftOf(undefined, [member]);
    draft.owners.fill(0);
    const first = tableFromDraft(undefined, draft, { service: 'login' });
    await sessions.publish(first, 'the first owners');
    const next = tableFromDraft(first, draft, { service: 'login' });
    const handedOver = tableFromDraft(first, draft, { service: 'login' });

    // Both tables derive from the first one, and the handoff's table is being stored when the other arrives.
    const storing = tables.publish(handedOver, 'a slot has moved');
    await sessions.publish(next, 'somebody has ended');

    await storing;
    assert.equal(tables.get('login'), handedOver);
  } finally {
    await rm(folder, { recursive: true });
  }
});

test(
  'an instance that hangs between reconciliations wakes the controller',
  { timeout: 120_000 },
  async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'machine-sessions-'));
    t.after(() => rm(folder, { recursive: true, force: true }));
    const hanging = createServer(() => undefined).listen(0, '127.0.0.1');
    t.after(() => hanging.close().closeAllConnections());
    await once(hanging, 'listening');
    const state = stateFolder(folder);
    await openStateFolder(state);
    const table = new ProcessTable(state.processes, 'test');
    const { port } = hanging.address() as AddressInfo;
    const record = { id: 'login-1', service: 'login', mark: '1', host: '127.0.0.1', sessionPort: port };
    t.mock.method(table, 'all', () => [record]);
    t.mock.method(table, 'get', () => record);
    const tables = new TableFiles(state.routing);
    const router = new MachineRouter({ table, tables, state, searchPath: '' });
    const { promise: woken, resolve: wake } = Promise.withResolvers<void>();
    const sessions = new MachineSessions({ table, tables, router, state, wake });
    t.after(() => sessions.close());
    const instances = [{ id: 'login-1', state: 'ready' } as InstanceObservation];

    assert.equal((await sessions.observe(instances))[0]?.session?.isSilent, false);
    await woken;
    assert.equal((await sessions.observe(instances))[0]?.session?.isSilent, true);
  },
);
