/** State folders that are copied, moved and deleted while one of their processes runs. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, link, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { UserError } from '@holdfast/base';
import { identify, isAlive, TAG_VARIABLE } from '@holdfast/base/processes';
import { claimStateFolder } from './claim.ts';
import { openLog } from '../processes/log-file.ts';
import { terminateOrphans, findOrphans } from '../processes/orphans.ts';
import { writeRecord } from '../processes/process-record.ts';
import { generatedSecret } from './secret-store.ts';
import { stateFolder, type StateFolder } from './state-folder.ts';
import { openStateFolder } from './open-state-folder.ts';
import { ownRunningProcesses } from '../processes/own-processes.ts';

interface Running {
  readonly parent: string;
  readonly state: StateFolder;
  readonly pid: number;
}

/** Starts an application in the folder `shop`, with one process called `id`. */
async function running(t: TestContext, id = 'web-1'): Promise<Running> {
  const parent = await mkdtemp(join(tmpdir(), 'holdfast-claim-'));
  t.after(() => rm(parent, { recursive: true, force: true }));
  const folder = join(parent, 'shop');
  await mkdir(folder);
  const state = stateFolder(folder);
  await openStateFolder(state);
  await writeFile(state.lock, '');
  const log = await openLog(join(state.logs, `${id}.log`));
  const mark = `test/${id}/${parent}`;
  const child = spawn('sleep', ['60'], {
    cwd: folder,
    detached: true,
    env: { ...process.env, [TAG_VARIABLE]: mark },
    stdio: ['ignore', log.fd, log.fd],
  });
  await once(child, 'spawn');
  t.after(() => child.kill('SIGKILL'));
  await log.close();
  const identity = identify(child.pid ?? 0);
  assert.ok(identity);
  await writeRecord(state.processes, {
    id,
    mark,
    identity,
    host: '127.0.0.1',
    port: 1,
    startedAt: 0,
    failures: 0,
  });
  return { parent, state, pid: identity.pid };
}

const pidsOf = async (state: StateFolder): Promise<number[]> =>
  (await ownRunningProcesses(state)).map(({ pid }) => pid);

/** `noted` means that the folder was used by a version that records its identity. */
for (const noted of [true, false])
  test(`a copy inherits no processes, ports or passwords from its original${noted ? '' : ', also of an older version'}`, async (t) => {
    const { parent, state, pid } = await running(t);
    if (noted) await claimStateFolder(state);
    const password = await generatedSecret(state, 'database/admin', 8);
    const ownValue = await generatedSecret(state, 'web/KEY', 8);
    await writeFile(state.ports, '{"router":20000}');
    await cp(join(parent, 'shop'), join(parent, 'copy'), { recursive: true });
    const copy = stateFolder(join(parent, 'copy'));
    assert.deepEqual(await pidsOf(copy), [], 'also before anybody has claimed it');
    await claimStateFolder(copy);
    assert.deepEqual(await readdir(copy.processes), []);
    assert.notEqual(await generatedSecret(copy, 'database/admin', 8), password);
    assert.equal(await generatedSecret(copy, 'web/KEY', 8), ownValue, 'the data may need it');
    await assert.rejects(readFile(copy.ports), { code: 'ENOENT' });
    await claimStateFolder(state);
    assert.deepEqual(await pidsOf(state), [pid]);
    assert.equal(await generatedSecret(state, 'database/admin', 8), password);
  });

test('a folder that was moved keeps its processes, also when a copy takes its place', async (t) => {
  const { parent, state, pid } = await running(t);
  await claimStateFolder(state);
  await rename(join(parent, 'shop'), join(parent, 'moved'));
  const moved = stateFolder(join(parent, 'moved'));
  await cp(join(parent, 'moved'), join(parent, 'shop'), { recursive: true });
  for (const look of ['at first', 'once claimed']) {
    assert.deepEqual([await pidsOf(moved), await pidsOf(state)], [[pid], []], look);
    assert.deepEqual(await findOrphans(state), [], look);
    for (const folder of [state, moved]) await claimStateFolder(folder);
  }
});

test('sockets in a short folder follow an application that is moved', async (t) => {
  const { parent, state } = await running(t);
  const before = join(parent, 'short-1');
  const after = join(parent, 'short-2');
  await mkdir(before);
  await writeFile(join(before, 'router.sock'), 'it');
  await claimStateFolder({ ...state, sockets: before });
  await mkdir(after);
  await claimStateFolder({ ...state, sockets: after });
  assert.equal(await readFile(join(after, 'router.sock'), 'utf8'), 'it');
  await mkdir(state.sockets, { recursive: true });
  await claimStateFolder(state);
  assert.equal(await readFile(join(state.sockets, 'router.sock'), 'utf8'), 'it');
});

test('the processes of a deleted folder are found and stopped, but never a database', async (t) => {
  const hurry = new AbortController().signal;
  const web = await running(t);
  await rm(join(web.parent, 'shop'), { recursive: true });
  assert.deepEqual(
    (await terminateOrphans(web.state, hurry)).map(({ id, pid }) => [id, pid]),
    [['web-1', web.pid]],
  );
  const database = await running(t, 'database');
  await rm(database.state.root, { recursive: true });
  await assert.rejects(terminateOrphans(database.state, hurry), (error) => {
    assert.ok(error instanceof UserError);
    return error.message.includes(`database (pid ${database.pid})`);
  });
  const identity = identify(database.pid);
  assert.ok(identity !== undefined && isAlive(identity));
});

test('a copy made with hard links is rejected, and its original is not', async (t) => {
  const { parent, state } = await running(t);
  await claimStateFolder(state);
  const copy = stateFolder(join(parent, 'copy'));
  await mkdir(copy.root, { recursive: true });
  for (const name of ['lock', 'identity.json', 'version.json'])
    await link(join(state.root, name), join(copy.root, name));
  await assert.rejects(openStateFolder(copy), UserError);
  await openStateFolder(state);
});
