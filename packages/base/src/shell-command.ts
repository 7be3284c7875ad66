/**
 * Converts a `run` line into a process. A simple command is run with `exec`, so that the process is the program itself.
 * For anything more complex, the shell stays until its command has exited. Without the trap it would die of the stop signal
 * immediately, and leave the command without a leader while it finishes its requests.
 */
export function shellCommand(
  run: string,
  stopSignal: NodeJS.Signals = 'SIGTERM',
): { program: string; args: string[] } {
  return { program: '/bin/sh', args: ['-c', asExec(run) ?? untilExited(run, stopSignal)] };
}

/**
 * Like `shellCommand`, for the first process of a container. Only that process gets the stop signal, so a shell that stays must
 * pass it on to its process group.
 */
export function containerCommand(run: string, stopSignal: NodeJS.Signals = 'SIGTERM'): string[] {
  const name = stopSignal.slice('SIG'.length);
  const forward = `trap "trap '' ${name}; kill -s ${name} 0; wait \\$!; exit \\$?" ${name}`;
  return ['/bin/sh', '-c', asExec(run) ?? `${forward}\n(${untilExited(run, stopSignal)}\n) &\nwait $!`];
}

/** Debian's `/bin/sh` drops the variables whose names it could not assign, such as `spring.profile`. */
export function hasNonShellNames(names: readonly string[]): boolean {
  return names.some((name) => !/^[A-Za-z_]\w*$/.test(name));
}

/** Returns the words of a line that means the same without a shell. */
export function plainWords(run: string): string[] | undefined {
  return /^[\w./-]+( +[\w@%+=:,./-]+)* *$/.test(run) && !OWN_WORD.test(run)
    ? run.trim().split(/ +/)
    : undefined;
}

/** Returns undefined unless the line is one simple command. */
function asExec(run: string): string | undefined {
  const variables = VARIABLES.exec(run)?.[0] ?? '';
  const command = run.slice(variables.length);
  const isPlain = !/[;&|<>(){}`\n]/.test(run.trim()) && !OWN_WORD.test(command);
  // The shell sets the variables itself. With `env`, their values, which may be secrets, would appear in its arguments.
  return isPlain ? `${variables}exec ${command}` : undefined;
}

function untilExited(run: string, stopSignal: NodeJS.Signals): string {
  return `trap 'exit 143' ${stopSignal.slice('SIG'.length)}\n${run}`;
}

/** Quotes a text so that a shell reads it as one word, unchanged. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

/** Matches any `NAME=value` assignments before the command. */
const VARIABLES = /^\s*(?:[A-Za-z_]\w*=(?:"(?:\\.|[^"\\])*"|'[^']*'|\\.|[^\s"'\\])*\s+)*/;

/**
 * Matches a shell builtin, which cannot be prefixed with `exec`. If the line has its own `exec`, the program replaces
 * the shell anyway.
 */
const OWN_WORD = /^(?:exec|command|eval|\.|set|ulimit|umask|!)\s/;
