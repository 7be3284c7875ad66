/** Follows docs/getting-started/installation.md with each version of npm. It needs the network, and nothing of the cluster. */
import assert from 'node:assert/strict';
import { mkdir, mkdtempDisposable } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { it } from 'node:test';
import { version } from '@holdfast/base/processes';
import { repository } from '../../../../test/cluster/run-script.ts';
import { gettingStarted, stepsOf } from '../../../machine/tutorial/page-steps.ts';
import { runProgram, succeeded, type Result } from '../../support/new-user.ts';

const USES_LIBRARY = `node --input-type=module -e "import { sessionsFromEnvironment } from 'holdfast/session'"`;

/** The repository is this one, as it was last committed. */
function scriptOf(title: RegExp): string {
  const [step] = stepsOf(gettingStarted('installation'), title);
  return (step ?? assert.fail(String(title))).script.replaceAll('URL', `file://${repository}`);
}

export function installation(): void {
  for (const major of [11, 12])
    it(`installs the command from git and from a tarball with npm ${major}`, async () => {
      await using home = await mkdtempDisposable(join(tmpdir(), 'holdfast-install-'));
      const inherited = Object.entries(process.env).filter(
        ([name]) => !/^(npm_|INIT_CWD|NODE_TEST)/.test(name),
      );
      const env = {
        ...Object.fromEntries(inherited),
        HOME: home.path,
        PATH: `${home.path}/npm/node_modules/.bin:${dirname(process.execPath)}:/usr/bin:/bin`,
        npm_config_cache: join(homedir(), '.npm'),
        npm_config_userconfig: join(homedir(), '.npmrc'),
      };
      const shell = async (folder: string, script: string): Promise<Result> => {
        const cwd = join(home.path, folder);
        await mkdir(cwd, { recursive: true });
        return runProgram(['bash', '-ec', script], { cwd, env });
      };
      succeeded(await shell('npm', `npm init --yes; npm install npm@${major}`));
      assert.match((await shell('npm', 'npm --version')).stdout, new RegExp(`^${major}\\.`));
      for (const [folder, title] of [
        ['git', /^From git/],
        ['tarball', /^From a tarball/],
      ] as const) {
        succeeded(await shell(folder, scriptOf(title)));
        // A server or a pipeline installs it again from the committed files.
        const { stdout } = succeeded(await shell(folder, `npm ci\n${USES_LIBRARY}\n${scriptOf(/^Run the/)}`));
        assert.equal(stdout.trim().split('\n').at(-1), version());
      }
      if (major === 12) assert.match((await shell('git', 'rm .npmrc; npm ci')).output, /EALLOWGIT/);
    });
}
