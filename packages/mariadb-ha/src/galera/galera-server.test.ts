import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { AgentServer, type AgentServerDependencies } from '../cluster/agent-server.ts';
import type { CloneTarget } from '../cluster/clone.ts';
import { GaleraServer } from './galera-server.ts';

/**
 * Returns the server of an agent that has just started.
 * @param folders the data directories in the member's folder, each of which gets a file with its name
 * @param mariadbd the shell command that stands in for that program
 */
async function serverWith(
  t: TestContext,
  folders: readonly string[],
  mariadbd = 'exit 1',
): Promise<{ server: GaleraServer; folder: string }> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-galera-'));
  t.after(() => rm(folder, { recursive: true }));
  for (const name of folders) {
    await mkdir(join(folder, name, 'mysql'), { recursive: true });
    await writeFile(join(folder, name, 'mysql', name), '');
  }
  await writeFile(join(folder, 'mariadbd'), `#!/bin/sh\n${mariadbd}\n`, { mode: 0o700 });
  const searchPath = [folder, process.env['PATH']].join(delimiter);
  const target = { folder, scratch: folder, searchPath } as CloneTarget;
  const agent = new AgentServer({ child: {}, target } as AgentServerDependencies);
  await agent.noteGalera();
  return {
    server: new GaleraServer({
      server: agent,
      target,
      provider: '',
      checkSeries: async () => undefined,
      signal: t.signal,
    }),
    folder,
  };
}

test('data counts as corrupt if its recovery keeps failing, but not if that is killed', async (t) => {
  const damageAfter = async (mariadbd: string): Promise<string | undefined> => {
    const { server } = await serverWith(t, ['data'], mariadbd);
    await assert.rejects(server.position(), /mariadbd failed/);
    await assert.rejects(server.position(), /mariadbd failed/);
    return (await server.process.describe()).damage;
  };
  assert.equal(await damageAfter('exit 1'), 'MariaDB exited with code 1');
  assert.equal(await damageAfter('kill -KILL $$'), undefined);
});

test('a member that is killed before its clone is in place restarts with its former data', async (t) => {
  const { server, folder } = await serverWith(t, ['data.replacing']);
  assert.equal((await server.process.describe()).hasData, true);
  assert.deepEqual(await readdir(join(folder, 'data', 'mysql')), ['data.replacing']);
});

test('a member that is killed once its clone is in place restarts with it, and keeps its former data', async (t) => {
  const { server, folder } = await serverWith(t, ['data', 'data.replacing', 'data.replaced']);
  assert.equal((await server.process.describe()).hasData, true);
  assert.deepEqual(await readdir(join(folder, 'data', 'mysql')), ['data']);
  assert.deepEqual(await readdir(join(folder, 'data.replaced-2', 'mysql')), ['data.replacing']);
});
