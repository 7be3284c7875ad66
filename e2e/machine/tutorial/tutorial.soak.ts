/** Follows docs/getting-started/tutorial.md with the installed package: writes the page's own files, runs its commands, and checks what they lead to. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { freePort } from '@holdfast/testing/free-port';
import { installPackage, runProgram, succeeded } from '../../kubernetes/support/new-user.ts';
import { firstStepOffline, gettingStarted, inSession, responsesIn, stepsOf } from './page-steps.ts';

test('the tutorial keeps a session through a release, a migration and a failover', async () => {
  const port = String(await freePort());
  const [, ...steps] = stepsOf(gettingStarted('tutorial').replaceAll('8080', port));
  await using app = await AppFolder.create('', { name: 'guestbook', files: { 'package.json': '{}' } });
  await rm(join(app.path, 'holdfast.yaml'));
  await installPackage(app.path);
  const { NODE_TEST_CONTEXT: _, PATH, ...rest } = process.env;
  const env = { ...rest, PATH: `${app.path}/node_modules/.bin:${PATH}` };
  const shell = async (script: string): Promise<string> =>
    succeeded(await runProgram(['bash', '-c', inSession(script, '../shell-state')], { cwd: app.path, env }))
      .stdout;

  const follow = async (responses: number): Promise<void> => {
    const step = steps.shift() ?? assert.fail();
    assert.equal(responsesIn(step.shown).length, responses);
    assert.deepEqual(responsesIn(await shell(step.script)), responsesIn(step.shown));
  };
  const primary = async (): Promise<string | undefined> =>
    /^(\S+) +primary/m.exec(await shell('holdfast database status || true'))?.[1];

  await shell(firstStepOffline().replaceAll('8080', port));
  await follow(3);

  await follow(1);
  await follow(1);
  assert.equal(await primary(), 'database');

  await follow(3);
  assert.match((await primary()) ?? '', /^database-[23]$/);

  await follow(0);
  await app.requireEnded();
  assert.deepEqual(steps, []);
});
