/**
 * Recognizes the settings that have the same effect when another server runs them after a crash: those that assign constants. Any other
 * is not guessed at. The session's state is then unknown until it has been read from the server. Pure.
 */
import type { Piece } from './mask.ts';

const LONGEST = 16 * 1024;

const STRING = `(?:'_*'|"_*")`;
const NAME = String.raw`(?:[\w$]+|${STRING}|\x60_*\x60)`;
const CONSTANT = String.raw`(?:-?[\d.]+|\?|${NAME}|(?:\w+ ?)?${STRING}+)(?: collate ${NAME})?`;
const SCOPE = String.raw`(?:session |local |@@session\.|@@local\.|@@)?`;
const ASSIGNMENTS = [
  new RegExp(`^(?:${SCOPE}\\w+|@${NAME}) ?:?= ?${CONSTANT}$`),
  new RegExp(`^(?:names|charset|character set) ?${NAME}(?: collate ${NAME})?$`),
  // Drivers add to the SQL mode, and to the variables that the server is to report to them.
  new RegExp(
    `^${SCOPE}(sql_mode|session_track_system_variables) ?:?=(?:[ ,()]|concat|replace|select|@@(?:\\w+\\.)?\\1|${STRING})+$`,
  ),
];
const WHOLE = new RegExp(`^use ?${NAME}$|^set (?:session|local) transaction [a-z ,]+$`);
/** These are functions without parentheses, last for one statement or transaction, or would turn off the server's reports. */
const EXCLUDED =
  /\b(?:current_|utc_|localtime|sysdate|rownum|password|rand_seed|identity\b)|insert_id|@@(?:tx|transaction)_|session_track_(?:state|transaction)/;

export function isReplayable({ sql, code }: Piece): boolean {
  if (
    !/^(?:set|use)\b/.test(code) ||
    sql.length > LONGEST ||
    EXCLUDED.test(code.replaceAll(/(?<!@)@[\w$]+/g, '@a'))
  )
    return false;
  if (WHOLE.test(code)) return true;
  return (
    code.startsWith('set') &&
    assignmentsIn(code.slice(3)).every((one) => ASSIGNMENTS.some((pattern) => pattern.test(one)))
  );
}

function assignmentsIn(list: string): string[] {
  const assignments: string[] = [];
  let depth = 0;
  let from = 0;
  for (const { 0: symbol, index } of `${list},`.matchAll(/[(),]/g)) {
    if (symbol !== ',') depth += symbol === '(' ? 1 : -1;
    else if (depth === 0 || index === list.length) {
      assignments.push(list.slice(from, index).trim());
      from = index + 1;
    }
  }
  return assignments;
}
