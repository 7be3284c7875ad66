import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Command } from 'commander';
import { UserError } from '@holdfast/base';
import { commandLine } from './command-line.ts';

function program(): Command {
  const idle = new AbortController().signal;
  const { stdout, stderr } = process;
  return commandLine({ stdout, stderr, cwd: '/', env: {}, interrupted: idle, hurried: idle }, () =>
    assert.fail('the command has run'),
  );
}

/** Returns the commands that `--help` lists, without groups and without `help` itself. */
function visibleCommands(parent: Command, words: readonly string[] = []): [string[], Command][] {
  const listed = parent.createHelp().visibleCommands(parent);
  return parent.commands
    .filter((command) => listed.includes(command))
    .flatMap((command): [string[], Command][] => {
      const path = [...words, command.name()];
      return command.commands.length === 0 ? [[path, command]] : visibleCommands(command, path);
    });
}

async function refusal(...args: readonly string[]): Promise<string> {
  const error: unknown = await program()
    .parseAsync(args, { from: 'user' })
    .catch((thrown: unknown) => thrown);
  assert.ok(error instanceof UserError, `${args.join(' ')}: ${String(error)}`);
  return error.message;
}

describe('the command line', () => {
  it('lets every command take --context, or say why it cannot and what to do instead', async () => {
    const commands = visibleCommands(program());
    assert.ok(commands.some(([path]) => path.join(' ') === 'migrate repair'));
    for (const [path, command] of commands) {
      const option = command.options.find(({ long }) => long === '--context');
      assert.ok(option, `${path.join(' ')} needs onCluster or withoutCluster`);
      if (option.hidden)
        assert.match(await refusal(...path, '--context', 'prod'), /does not take --context: .+\. [A-Z].+/);
    }
  });

  it('never acts on this machine when a namespace is named without a context', async () => {
    for (const command of [
      'down',
      'open',
      'metrics',
      'smoke',
      'run web true',
      'migrate repair',
      'migrate plan',
    ])
      assert.match(await refusal(...command.split(' '), '--namespace', 'shop'), /needs a cluster/);
  });

  it('refuses to apply a folder of migrations to a cluster', async () => {
    assert.match(await refusal('migrate', 'run', 'db', '--context', 'prod'), /holdfast deploy --context/);
  });
});
