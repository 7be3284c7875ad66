/** Runs examples/gitea, and uses it with git over HTTP and SSH through a release and a killed primary. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { until } from '@holdfast/testing/until';
import { freePort } from '@holdfast/testing/free-port';
import { cachedProgram } from '../../../test/cluster/programs.ts';
import { exampleFolder, killPrimary } from './example-folder.ts';

const run = promisify(execFile);
const PATH = process.env['PATH'] ?? '';
const NOBODY = 65_534;
const PASSWORD = 'only-for-this-test';
const WITHIN = 240_000;
test('pushes to Gitea survive a release and a killed primary', async () => {
  const gitea = await cachedProgram('gitea');
  const ssh = await freePort();
  await using app = await exampleFolder('gitea', process.getuid?.() === 0 ? { user: NOBODY } : {});
  await app.edit('publish: 2222', `publish: ${ssh}`);
  await app.edit('port: 3000', 'port: 0');
  const programs = join(app.path, 'node_modules', '.bin');
  await mkdir(programs, { recursive: true });
  await copyFile(gitea, join(programs, 'gitea'));
  await chmod(join(programs, 'gitea'), 0o755);
  const up = await app.run(['up', '--detach'], WITHIN);
  assert.equal(up.code, 0, up.stdout + up.stderr);
  const user = [
    '--username',
    'ann',
    '--email',
    'ann@example.com',
    '--password',
    PASSWORD,
    '--must-change-password=false',
  ];
  await app.must('run', 'gitea', '--', 'sh', 'gitea.sh', 'admin', 'user', 'create', '--admin', ...user);

  const host = `127.0.0.1:${await app.routerPort()}`;
  const headers = { authorization: `Basic ${btoa(`ann:${PASSWORD}`)}`, 'content-type': 'application/json' };
  const post = async (path: string, body: object): Promise<number> =>
    (await fetch(`http://${host}/api/v1/${path}`, { method: 'POST', headers, body: JSON.stringify(body) }))
      .status;
  const work = join(app.path, '..', 'client');
  await mkdir(work);
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(work, 'key')]);
  assert.equal(
    await post('user/keys', { title: 'test', key: await readFile(join(work, 'key.pub'), 'utf8') }),
    201,
  );
  assert.equal(await post('user/repos', { name: 'notes' }), 201);

  const GIT_SSH_COMMAND = `ssh -F none -i ${work}/key -o StrictHostKeyChecking=accept-new -o UserKnownHostsFile=${work}/hosts`;
  const git = (...args: string[]): Promise<{ stdout: string }> =>
    run('git', ['-c', 'user.name=Ann', '-c', 'user.email=ann@example.com', ...args], {
      cwd: work,
      env: { PATH, HOME: work, GIT_SSH_COMMAND },
    });
  const remotes = {
    http: `http://ann:${PASSWORD}@${host}/ann/notes.git`,
    ssh: `ssh://git@127.0.0.1:${ssh}/ann/notes.git`,
  };
  await git('init', '--initial-branch=main');
  const pushBoth = async (when: string): Promise<void> => {
    for (const [name, remote] of Object.entries(remotes)) {
      await writeFile(join(work, `${when}-${name}`), when);
      await git('add', `${when}-${name}`);
      await git('commit', '--message', `${when} by ${name}`);
      await git('push', remote, 'main');
    }
    assert.equal(await post('repos/ann/notes/issues', { title: when }), 201);
  };
  await pushBoth('first');

  const before = (await app.status()).services[0]?.instances[0]?.pid;
  await app.must('restart', 'gitea');
  assert.notEqual((await app.status()).services[0]?.instances[0]?.pid, before);
  await pushBoth('released');

  await killPrimary(app);
  await until(
    'Gitea has its database again',
    WITHIN,
    async () => (await fetch(`http://${host}/api/v1/user`, { headers })).ok,
  );
  await pushBoth('failed-over');

  await git('clone', remotes.ssh, 'copy');
  for (const when of ['first', 'released', 'failed-over'])
    for (const name of Object.keys(remotes)) assert.ok(existsSync(join(work, 'copy', `${when}-${name}`)));
  const issues = (await (
    await fetch(`http://${host}/api/v1/repos/ann/notes/issues`, { headers })
  ).json()) as { title: string }[];
  assert.deepEqual(issues.map(({ title }) => title).toSorted(), ['failed-over', 'first', 'released']);
});
