/** Splits a command into its words. Pure. */

const WORD = /(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|\S)+/gs;
const QUOTED = /'([^']*)'|"((?:\\.|[^"\\])*)"|\\(.)/gs;

/**
 * Splits a command by the shell's quoting rules, but without expanding anything. Unlike `shlex`, it unescapes `\$` in
 * double quotes, and accepts a lone quote, which the value of a variable may have brought in.
 */
export function splitWords(command: string): string[] {
  return (command.replaceAll('\\\n', '').match(WORD) ?? []).map((word) =>
    word.replace(
      QUOTED,
      (_, single?: string, double?: string, escaped?: string) =>
        single ?? double?.replace(/\\(["\\$`])/g, '$1') ?? escaped ?? '',
    ),
  );
}

const COMPOSE_WORD = /\d?[;&|<>].*|((?:'[^']*'|"(?:\\.|[^"\\])*"|`[^`]*`|\$\([^)]*\)|\\.|[^\s;&|<>])+)/gs;

/** Splits a command as Compose does. Unlike a shell, it stops at the first operator, and reads `\n` and `\t`. */
export function splitCommand(command: string): string[] {
  const unescaped = (text: string): string =>
    text.replace(/\\(.)/gs, (_, one: string) => ({ n: '\n', t: '\t' })[one] ?? one);
  return [...command.matchAll(COMPOSE_WORD)].flatMap(
    ([, word]) =>
      word?.replace(QUOTED, (all, single?: string, double?: string) => single ?? unescaped(double ?? all)) ??
      [],
  );
}
