/** Checks a command line against the real program, without running it. */
import type { Command, Option } from 'commander';
import { commandLine } from '../../src/command-line.ts';
import { VALUE, type CommandLine } from './find-lines.ts';

export type Platform = 'machine' | 'Kubernetes';

export interface Verdict {
  readonly mistakes: readonly string[];
  /** The only platform on which the line works. */
  readonly needs: Platform | undefined;
  /** It has `--context` or the like, from which a reader sees that it is for a cluster. */
  readonly namesCluster: boolean;
}

const { signal } = new AbortController();
const { stdout, stderr } = process;
export const program: Command = commandLine(
  { stdout, stderr, cwd: '/', env: {}, interrupted: signal, hurried: signal },
  () => undefined,
);

const CLUSTER_FLAGS = new Set(['--context', '--namespace', '--environment', '--values']);
/** Such as `COMMAND` or `[options]`. */
const PLACEHOLDER = new RegExp(`^[A-Z[$]|^${VALUE}|^\\.\\.\\.`);

/** The help says where a command works, by the group in which it lists it. */
export function platformOfCommand(command: Command): Platform | undefined {
  const takesContext = command.options.some(({ long, hidden }) => long === '--context' && !hidden);
  if (command.helpGroup().includes('Kubernetes')) return 'Kubernetes';
  return command.helpGroup().startsWith('Run on this machine') && !takesContext ? 'machine' : undefined;
}

/** The help of a flag that needs a platform starts like `with --from on a machine:`. */
function platformOfFlag({ long = '', description }: Option): Platform | undefined {
  if (CLUSTER_FLAGS.has(long) || /^[^:]*(on a cluster|with --context):/.test(description))
    return 'Kubernetes';
  return /^[^:]*on a machine:/.test(description) ? 'machine' : undefined;
}

export function checkLine({ words, isDelimited }: CommandLine): Verdict {
  const { command, rest } = descend(program, words[0] === 'help' ? words.slice(1) : words);
  const { flags, operands, mistakes } = parse(command, rest);
  const platforms = new Set([platformOfCommand(command), ...flags.map(platformOfFlag)]);
  platforms.delete(undefined);
  return {
    mistakes: [
      ...mistakes,
      ...wrongOperands(command, operands, isDelimited),
      ...(platforms.size > 1 ? ['it mixes the flags of a machine and of Kubernetes'] : []),
    ],
    needs: [...platforms][0],
    namesCluster: flags.some(({ long = '' }) => CLUSTER_FLAGS.has(long)),
  };
}

function descend(command: Command, words: readonly string[]): { command: Command; rest: readonly string[] } {
  const child = command.commands.find((one) => one.name() === words[0]?.replaceAll(VALUE, ''));
  return child === undefined ? { command, rest: words } : descend(child, words.slice(1));
}

function parse(
  command: Command,
  words: readonly string[],
): { flags: Option[]; operands: string[]; mistakes: string[] } {
  const known = [...command.options, ...command.createHelp().visibleOptions(command)];
  const flags: Option[] = [];
  const operands: string[] = [];
  const mistakes: string[] = [];
  const rest = words.slice(0, words.includes('--') ? words.indexOf('--') : undefined);
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    const [, name, inline] = /^\[?(--?[a-zA-Z][\w-]*)(=)?/.exec(word) ?? [];
    const flag = known.find(({ long, short }) => long === name || short === name);
    if (name === undefined) operands.push(word);
    else if (flag === undefined || isRefused(flag)) mistakes.push(`${command.name()} has no flag ${name}`);
    else {
      flags.push(flag);
      if (takesValue(flag, rest[0]) && inline === undefined)
        mistakes.push(...wrongChoice(flag, rest.shift()));
    }
  }
  return { flags, operands, mistakes };
}

/** `withoutCluster` declares a hidden `--context`, only to explain why it is refused. */
function isRefused({ long, hidden }: Option): boolean {
  return hidden && long === '--context';
}

function takesValue({ required, optional }: Option, next = '-'): boolean {
  return required || (optional && !next.startsWith('-'));
}

function wrongChoice({ argChoices }: { readonly argChoices?: string[] }, word: string | undefined): string[] {
  if (argChoices === undefined || word === undefined || PLACEHOLDER.test(word)) return [];
  return argChoices.includes(word.replaceAll(VALUE, ''))
    ? []
    : [`${word} is not one of ${argChoices.join(', ')}`];
}

function wrongOperands(command: Command, operands: readonly string[], isDelimited: boolean): string[] {
  const [first] = operands;
  if (command.commands.length > 0)
    return first === undefined || PLACEHOLDER.test(first)
      ? []
      : [`${command.name()} has no command ${first}`];
  const declared = command.registeredArguments;
  const extra = declared.at(-1)?.variadic === true || !isDelimited ? [] : operands.slice(declared.length);
  return [
    ...declared.flatMap((argument, index) => wrongChoice(argument, operands[index])),
    ...extra
      .filter((word) => !/^[[….]/.test(word))
      .map((word) => `${command.name()} takes no argument ${word}`),
  ];
}
