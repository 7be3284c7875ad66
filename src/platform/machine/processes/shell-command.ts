/**
 * Converts a `run` line into a process. A simple command is run with `exec`, so that the process is the program itself.
 * For anything more complex, the shell stays until its command has exited. Without the trap it would die of SIGTERM
 * immediately, and leave the command without a leader while it finishes its requests.
 */
export function shellCommand(run: string): { program: string; args: string[] } {
  const variables = VARIABLES.exec(run)?.[0] ?? '';
  const command = run.slice(variables.length);
  const isPlain = !/[;&|<>(){}`\n]/.test(run.trim()) && !OWN_WORD.test(command);
  // The shell sets the variables itself. With `env`, their values, which may be secrets, would appear in its arguments.
  const text = isPlain ? `${variables}exec ${command}` : `trap 'exit 143' TERM\n${run}`;
  return { program: '/bin/sh', args: ['-c', text] };
}

/** Matches any `NAME=value` assignments before the command. */
const VARIABLES = /^\s*(?:[A-Za-z_]\w*=(?:"(?:\\.|[^"\\])*"|'[^']*'|\\.|[^\s"'\\])*\s+)*/;

/**
 * Matches a shell builtin, which cannot be prefixed with `exec`. If the line has its own `exec`, the program replaces
 * the shell anyway.
 */
const OWN_WORD = /^(?:exec|command|eval|\.|set|ulimit|umask|!)\s/;
