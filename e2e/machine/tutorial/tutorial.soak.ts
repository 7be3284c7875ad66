/** Follows docs/getting-started/tutorial.md: writes the page's own files, runs its own commands, and checks what they lead to. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { freePort } from '@holdfast/testing/free-port';
import { program } from '@holdfast/testing/programs';

const repository = resolve(import.meta.dirname, '../../..');
const STEP_TIMEOUT_MS = 180_000;

interface Step {
  /** The step's `sh` blocks, and a command that writes each file which the text says to create. */
  readonly script: string;
  /** The step's `text` blocks: the responses that the page shows. */
  readonly shown: string;
}

/** Returns the numbered sections of the page. */
function stepsOf(page: string): Step[] {
  const sections = page.split(/^## /m).filter((section) => /^\d+\. /.test(section));
  return sections.map((section) => {
    const blocks = [...section.matchAll(/(?:Create `([^`]+)`:\n\n)?^```(\w+)\n([^]*?)^```$/gm)];
    const script = blocks.map(([, file, language, body = '']) => {
      if (file !== undefined) return `cat > ${file} <<'END_OF_FILE'\n${body}END_OF_FILE\n`;
      assert.ok(language === 'sh' || language === 'text', `a ${language} block is neither a file nor run`);
      return language === 'sh' ? body : '';
    });
    const shown = blocks.map(([, , language, body]) => (language === 'text' ? body : ''));
    return { script: script.join(''), shown: shown.join('') };
  });
}

/**
 * Runs a script as if in one long shell session: exported variables and the working directory carry over. `holdfast`
 * must be on the page's PATH, but the test run's compiled build stands in for it, because that starts faster.
 */
async function runInShell(script: string, folder: string): Promise<string> {
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const session = `set -e
    touch "$1"; source "$1"
    holdfast() { type -P holdfast > /dev/null && node "$HOLDFAST_PROGRAM" "$@"; }
    ${script}
    { export -p; printf 'cd %q\\n' "$PWD"; } > "$1"`;
  const { stdout } = await promisify(execFile)('bash', ['-c', session, 'bash', `${folder}/shell-state`], {
    cwd: folder,
    env: { ...env, HOLDFAST: repository, HOLDFAST_PROGRAM: program },
    timeout: STEP_TIMEOUT_MS,
  });
  return stdout;
}

/** Returns the guestbook's responses in some output, without the instance names, which depend on a random cookie. */
function responsesIn(output: string): string[] {
  const lines = output.split('\n').filter((line) => /^(\{"version"|\[\{"id")/.test(line));
  return lines.map((line) => line.replace(/"instance":"web-\d+",/, ''));
}

test('the tutorial keeps a session through a release, a migration and a failover', async () => {
  const page = readFileSync(`${repository}/docs/getting-started/tutorial.md`, 'utf8');
  const steps = stepsOf(page.replaceAll('8080', String(await freePort())));
  // Only the cleanup of AppFolder is wanted: the tutorial creates the folder itself.
  await using app = await AppFolder.create('', { name: 'guestbook' });
  await rm(app.path, { recursive: true });

  const follow = async (responses: number): Promise<void> => {
    const step = steps.shift();
    assert.ok(step !== undefined);
    assert.equal(responsesIn(step.shown).length, responses);
    const output = await runInShell(step.script, dirname(app.path));
    assert.deepEqual(responsesIn(output), responsesIn(step.shown));
  };
  const primary = async (): Promise<string | undefined> =>
    (await app.status()).database.members?.find(({ role }) => role === 'primary')?.id;

  await follow(0);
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
