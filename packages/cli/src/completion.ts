/** `holdfast completion` writes a shell's completion script from the command tree. Pure. */
import type { Command } from 'commander';
import { shellWord } from '@holdfast/base/text';

interface Word {
  readonly text: string;
  readonly description: string;
}

/** What may follow one command. */
interface Level {
  /** Such as `holdfast migrate plan`. */
  readonly path: string;
  /** Subcommands, or the choices of an argument. Without any, the shell completes file names. */
  readonly words: readonly Word[];
  readonly flags: readonly Word[];
  /** The flags that take a value, for which the shell also completes file names. */
  readonly valued: readonly string[];
}

const SCRIPTS = { bash, zsh, fish };

export type Shell = keyof typeof SCRIPTS;

export function completionScript(program: Command, shell: Shell): string {
  return SCRIPTS[shell](levelsOf(program, program.name()));
}

function levelsOf(command: Command, path: string): Level[] {
  const help = command.createHelp();
  const commands = help.visibleCommands(command);
  const options = help.visibleOptions(command);
  const choices = command.registeredArguments.flatMap(({ argChoices = [] }) => argChoices);
  const level = {
    path,
    words: [
      ...commands.map((one) => ({ text: one.name(), description: one.description() })),
      ...choices.map((text) => ({ text, description: '' })),
    ],
    flags: options.flatMap(({ long, description }) =>
      long === undefined ? [] : [{ text: long, description }],
    ),
    valued: options.flatMap(({ required, short, long }) =>
      required ? [short, long].filter((flag) => flag !== undefined) : [],
    ),
  };
  return [level, ...commands.flatMap((one) => levelsOf(one, `${path} ${one.name()}`))];
}

/** Returns the lines with which bash and zsh find the command in `typed`, and set `names`, `flags` and `valued` for it. */
function findLevel(levels: readonly Level[], entry: (word: Word) => string): string {
  const list = (words: readonly Word[]): string => words.map(entry).map(shellWord).join(' ');
  const cases = levels.map(
    ({ path, words, flags, valued }) =>
      `    ${shellWord(path)}) names=(${list(words)}); flags=(${list(flags)}); valued=' ${valued.join(' ')} ' ;;`,
  );
  return `  local at=holdfast word valued
  local -a names flags
  for word in "\${typed[@]}"; do
    case "$at $word" in
      *' --') at= ;;
      ${levels.map(({ path }) => shellWord(path)).join('|')}) at="$at $word" ;;
    esac
  done
  case "$at" in
${cases.join('\n')}
  esac`;
}

function bash(levels: readonly Level[]): string {
  return `_holdfast() {
  local -a typed=("\${COMP_WORDS[@]:1:COMP_CWORD-1}")
${findLevel(levels, ({ text }) => text)}
  COMPREPLY=()
  [[ $valued == *" $3 "* ]] && return
  [[ $2 == -* ]] && names=("\${flags[@]}")
  COMPREPLY=($(compgen -W "\${names[*]}" -- "$2"))
}
complete -o default -F _holdfast holdfast`;
}

function zsh(levels: readonly Level[]): string {
  return `#compdef holdfast
_holdfast() {
  local -a typed=("\${(@)words[2,CURRENT-1]}")
${findLevel(levels, ({ text, description }) => (description === '' ? text : `${text}:${description}`))}
  [[ $PREFIX == -* ]] && names=("\${flags[@]}")
  if [[ $valued == *" \${words[CURRENT-1]} "* ]] || (( ! $#names )); then _files; else _describe holdfast names; fi
}
if [[ $funcstack[1] == _holdfast ]]; then _holdfast "$@"; else compdef _holdfast holdfast; fi`;
}

function fish(levels: readonly Level[]): string {
  const lines = levels.flatMap(({ path, words, flags, valued }) => {
    const line = (what: string, { description }: Word): string =>
      `complete -c holdfast -n "__holdfast_at '${path}'" ${what} -d ${fishWord(description)}`;
    return [
      ...words.map((word) => line(`-f -a ${word.text}`, word)),
      ...flags.map((flag) =>
        line(`-l ${flag.text.slice(2)}${valued.includes(flag.text) ? ' -r' : ''}`, flag),
      ),
    ];
  });
  return `function __holdfast_at
  set -l at holdfast
  for word in (commandline -opc)[2..-1]
    test "$word" = --; and return 1
    contains -- "$at $word" $__holdfast_commands; and set at "$at $word"
  end
  test "$at" = "$argv[1]"
end
set -g __holdfast_commands ${levels.map(({ path }) => fishWord(path)).join(' ')}
${lines.join('\n')}`;
}

function fishWord(text: string): string {
  return `'${text.replaceAll(/['\\]/g, String.raw`\$&`)}'`;
}
