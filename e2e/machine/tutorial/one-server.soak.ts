/** Follows docs/getting-started/one-server.md in a container with systemd, as root and as the application's user. */
import assert from 'node:assert/strict';
import { chmod, copyFile, mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { test } from 'node:test';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import { WebhookReceiver } from '@holdfast/engine/testing/webhook-receiver';
import { freePort } from '@holdfast/testing/free-port';
import { repository } from '../../../test/cluster/run-script.ts';
import { installPackage, runProgram, succeeded } from '../../kubernetes/support/new-user.ts';
import { startPebble } from '../support/pebble.ts';
import { boot } from '../support/systemd-container.ts';
import {
  firstStepOffline,
  gettingStarted,
  inSession,
  responsesIn,
  stepsOf,
  type Command,
} from './page-steps.ts';

/** These lines would change the machine that the test runs on, or need its network. The page must say so. */
const SKIPPED = ['apt-get', 'systemctl disable', 'sysctl'];
const USER = 'guestbook';

/** The repository on the developer's computer: the tutorial's first step, with Holdfast from a tarball. */
async function makeRepository(folder: string): Promise<(script: string) => Promise<void>> {
  const shell = async (script: string): Promise<void> => {
    const name = { GIT_AUTHOR_NAME: 'test', GIT_COMMITTER_NAME: 'test', EMAIL: 'test@guestbook.example' };
    succeeded(await runProgram(['bash', '-ec', script], { cwd: folder, env: { ...process.env, ...name } }));
  };
  await mkdir(folder);
  await writeFile(join(folder, 'package.json'), '{}');
  await installPackage(folder);
  await shell(firstStepOffline());
  // npm has saved the driver's path relative to this folder.
  const paths = [folder, `/home/${USER}/app`].map((from) =>
    relative(from, `${repository}/node_modules/mysql2`),
  );
  await shell(`sed -i 's#${paths.join('#')}#' package.json package-lock.json`);
  await shell('echo node_modules > .gitignore; git init -q -b main; git add -A; git commit -qm first');
  return shell;
}

test('a new server gets HTTPS, a backup, notifications, a start at boot and a second release', async (t) => {
  const page = gettingStarted('one-server');
  for (const words of SKIPPED)
    assert.ok(page.split('## What was tested')[1]?.includes(`\`${words}\``), words);
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-server-'));
  await chmod(folder.path, 0o755);
  const http = await freePort();
  const https = await freePort();
  await using pebble = await startPebble({ httpPort: http, seconds: 90 * 86_400 });
  await using s3 = await S3Server.start();
  using receiver = await WebhookReceiver.start();
  const origin = join(folder.path, 'origin');
  const atHome = await makeRepository(origin);
  const trusted = join(folder.path, 'trusted.pem');
  await copyFile(pebble.trustFile, trusted);
  await writeFile(
    join(folder.path, '.curlrc'),
    `cacert = ${trusted}\nconnect-to = guestbook.example:443:127.0.0.1:${https}\n`,
  );
  await writeFile(join(folder.path, 'gitconfig'), '[safe]\ndirectory = *\n');
  const answers: Record<string, string> = { ...s3.env, ...receiver.urls };
  const steps = stepsOf(
    page
      .replace('https://git.example/guestbook.git', origin)
      .replace('port: 80\n', `port: ${http}\n`)
      .replace('port: 443, acme: {', `port: ${https}, acme: { directory: '${pebble.directory}',`)
      .replace('https://s3.example', s3.endpoint)
      .replaceAll(
        /^holdfast secret set \w+ (\w+)$/gm,
        (line, key: string) => `${line} <<< '${answers[key]}'`,
      ),
  );
  const variables = {
    HOME: `/home/${USER}`,
    NODE_EXTRA_CA_CERTS: trusted,
    CURL_HOME: folder.path,
    GIT_CONFIG_GLOBAL: join(folder.path, 'gitconfig'),
    npm_config_offline: 'true',
    npm_config_audit: 'false',
    npm_config_ignore_scripts: 'true',
  };

  let server = await boot(folder.path);
  await using _ = { [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
  const type = async ({ script, isForRoot }: Command): Promise<string> => {
    if (script === 'reboot\n') {
      await server[Symbol.asyncDispose]();
      server = await boot(folder.path);
      return '';
    }
    const lines = script.split('\n').filter((line) => !SKIPPED.some((words) => line.includes(words)));
    const asUser = ['setpriv', `--reuid=${USER}`, `--regid=${USER}`, '--init-groups'];
    const result = isForRoot
      ? await server.run(['bash', '-ec', lines.join('\n')])
      : await server.run([...asUser, 'timeout', '600', 'bash', '-c', inSession(script)], variables);
    return succeeded(result).stdout;
  };
  const follow = async (title: RegExp, responses = 0): Promise<string> => {
    const step = steps.shift() ?? assert.fail();
    assert.match(step.title, title);
    let output = '';
    for (const command of step.commands) output += await type(command);
    t.diagnostic(`${step.title}\n${output}`);
    assert.equal(responsesIn(step.shown).length, responses);
    assert.deepEqual(responsesIn(output), responsesIn(step.shown));
    return output;
  };

  await follow(/Prepare/);
  await follow(/Fetch/);
  await follow(/Describe/);
  await follow(/Start it/, 2);
  assert.equal(pebble.issued(), 1);

  await follow(/Check the backup/);
  assert.ok(s3.requests.some((line) => line.startsWith('PUT /backups/guestbook/')));
  assert.equal(receiver.messages.filter(({ event }) => event === 'test').length, 1);

  const unit = /install -m 644 (\S+)/;
  assert.equal(unit.exec(await follow(/at boot/, 2))?.[1], unit.exec(page)?.[1]);

  await atHome("sed -i 's/VERSION = 1/VERSION = 2/' app.mjs; git commit -qam second");
  await follow(/second version/, 1);
  const state = await type({ script: 'systemctl is-active holdfast-guestbook', isForRoot: true });
  assert.deepEqual([state.trim(), pebble.issued(), steps], ['active', 1, []]);
});
