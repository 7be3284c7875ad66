/** Loads each completion script into its real shell, and asks it for completions. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { program } from '@holdfast/testing/programs';

/** A typed line, and what Tab makes of it. The folder has only the files `notes.yaml` and `script`. */
const CASES = {
  'holdfast migr': 'migrate',
  'holdfast migrate rep': 'repair',
  'holdfast migrate repair --not': '--not-applied',
  'holdfast migrate plan --json --cont': '--context',
  'holdfast completion fi': 'fish',
  'holdfast status --app no': 'notes.yaml',
  'holdfast database import no': 'notes.yaml',
  // Hidden commands and flags are not offered, and neither are flags after `--`.
  'holdfast contr': 'contr',
  'holdfast up --cont': '--cont',
  'holdfast run web -- ls --migr': '--migr',
};

const SETUP = {
  bash: ['bash --norc -i', 'source ./script'],
  zsh: ['zsh -f -i', 'autoload -U compinit; compinit -u -D; source ./script'],
} as const;

/** Types into an interactive shell on a pseudo-terminal, where `holdfast` only prints its last argument. */
const TYPIST = String.raw`
zmodload zsh/zpty
zpty shell $1
zpty -w shell "$2"'; holdfast() { for last; do :; done; echo "=""=$last=""="; }; holdfast ready'
zpty -r shell output '*==ready==*'
for line in "$@[3,-1]"; do
  zpty -w shell "$line"$'\t'
  zpty -r shell output '*==*==*'
  print -r -- "$output"
done
zpty -d shell`;

describe('holdfast completion', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'holdfast-completion-'));
  writeFileSync(join(cwd, 'notes.yaml'), '');
  after(() => rmSync(cwd, { recursive: true }));
  const env = { PATH: process.env['PATH'], HOME: cwd, TERM: 'xterm' };
  const run = (file: string, ...args: readonly string[]): string =>
    execFileSync(file, args, { cwd, env, encoding: 'utf8', timeout: 30_000 });
  const install = (shell: string): void =>
    writeFileSync(join(cwd, 'script'), run(process.execPath, program, 'completion', shell));

  for (const [shell, setup] of Object.entries(SETUP))
    it(`completes commands, flags and files in ${shell}`, () => {
      install(shell);
      const output = run('zsh', '-f', '-c', TYPIST, 'zsh', ...setup, ...Object.keys(CASES));
      const words = [...output.matchAll(/==(\S*)==/g)].map(([, word]) => word);
      assert.deepEqual(words, Object.values(CASES));
    });

  it('completes commands, flags and files in fish', () => {
    install('fish');
    for (const [line, expected] of Object.entries(CASES)) {
      const offered = run('fish', '--no-config', '-c', 'source ./script; complete -C $argv[1]', line);
      assert.equal(offered === '' ? line.split(' ').at(-1) : offered.split(/\s/)[0], expected, line);
    }
  });
});
