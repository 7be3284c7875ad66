import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { builderFolder, findBuilder } from './builder.ts';

const HOME = await mkdtemp(join(tmpdir(), 'holdfast-builders-'));
after(() => rm(HOME, { recursive: true }));

/** Returns an environment with programs that know only the given commands. */
async function having(folder: string, programs: Record<string, string>): Promise<Record<string, string>> {
  const PATH = join(HOME, folder);
  await mkdir(PATH, { recursive: true });
  for (const [name, commands] of Object.entries(programs))
    await writeFile(join(PATH, name), `#!/bin/sh\ncase $1 in ${commands}) ;; *) exit 125 ;; esac\n`, {
      mode: 0o755,
    });
  return { PATH, HOME };
}

const find = (env: Record<string, string>): Promise<string> =>
  findBuilder({ env, interrupted: new AbortController().signal, notify: () => undefined });

test('Docker builds only with buildx, and otherwise gives way or says what to install', async () => {
  assert.equal(await find(await having('whole', { docker: 'info|buildx', podman: 'info' })), 'docker');
  assert.equal(await find(await having('beside', { docker: 'info', podman: 'info' })), 'podman');
  await assert.rejects(find(await having('alone', { docker: 'info' })), /Install the package docker-buildx/);
});

test('Docker from Snap gets its files in the home folder', async () => {
  assert.equal(dirname(await builderFolder(await having('snap/bin', { docker: 'info' }))), HOME);
  const usual = await builderFolder(await having('usr/bin', { docker: 'info' }));
  await rm(usual, { recursive: true });
  assert.equal(dirname(usual), tmpdir());
});
