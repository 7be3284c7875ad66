/**
 * The output of SHOW CREATE and SHOW GRANTS depends on the session: ANSI_QUOTES changes the quotes, and ANSI leaves out the engine.
 * Whatever parses or compares it gets one form, with backticks and every option.
 */
export const PLAIN_MODE = 'NO_ENGINE_SUBSTITUTION';

export function inPlainMode(show: string): string {
  return `SET STATEMENT sql_mode = '${PLAIN_MODE}', sql_quote_show_create = 1 FOR ${show}`;
}
