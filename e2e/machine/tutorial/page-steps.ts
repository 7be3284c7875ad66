/** Reads a page of the manual as the commands that its reader types, and the output that it shows. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

export interface Command {
  /** An `sh` block, or a command that writes a file which the text says to create. */
  readonly script: string;
  readonly isForRoot: boolean;
}

export interface Step {
  readonly title: string;
  readonly commands: readonly Command[];
  /** All of the commands. */
  readonly script: string;
  /** The step's `text` blocks. */
  readonly shown: string;
}

const BLOCK = /(?:Create\s`([^`]+)`:\n\n|(as root):\n\n)?^```(\w+)\n([^]*?)^```$/gm;

export function gettingStarted(name: string): string {
  return readFileSync(new URL(`../../../docs/getting-started/${name}.md`, import.meta.url), 'utf8');
}

/** Returns the sections whose title matches, by default the numbered ones. */
export function stepsOf(page: string, titles = /^\d+\. /): Step[] {
  const sections = page.split(/^## /m).filter((section) => titles.test(section));
  return sections.map((section) => {
    const blocks = [...section.matchAll(BLOCK)];
    const commands = blocks.flatMap(([, file, root, language, body = '']): Command[] => {
      const isForRoot = root !== undefined;
      if (file !== undefined)
        return [{ script: `cat > ${file} <<'END_OF_FILE'\n${body}END_OF_FILE\n`, isForRoot }];
      assert.ok(language === 'sh' || language === 'text', `a ${language} block is neither a file nor run`);
      return language === 'sh' ? [{ script: body, isForRoot }] : [];
    });
    return {
      title: section.slice(0, section.indexOf('\n')),
      commands,
      script: commands.map(({ script }) => script).join(''),
      shown: blocks.map(([, , , language, body]) => (language === 'text' ? body : '')).join(''),
    };
  });
}

/** Returns the guestbook's responses in some output, without the instance names, which depend on a random cookie. */
export function responsesIn(output: string): string[] {
  const lines = output.split('\n').filter((line) => /^(\{"version"|\[\{"id")/.test(line));
  return lines.map((line) => line.replace(/"instance":"[\w-]+",/, ''));
}

/** Wraps a script, so that exported variables and the working directory carry over as in one long shell session. */
export function inSession(script: string, stateFile = '~/shell-state'): string {
  return `set -e; touch ${stateFile}; source ${stateFile}\n${script}\n{ export -p; printf 'cd %q\\n' "$PWD"; } > ${stateFile}`;
}

/** The tutorial's first step, for a machine without a network. */
export function firstStepOffline(): string {
  const driver = new URL('../../../node_modules/mysql2', import.meta.url).pathname;
  const { script } = stepsOf(gettingStarted('tutorial'))[0] ?? assert.fail();
  assert.match(script, /^npm install mysql2$/m);
  return script.replace('npm install mysql2', `npm install --offline --no-audit --ignore-scripts ${driver}`);
}
