/**
 * Decides whether an expression has the same value on every server. It lists what is known to be safe, so a function of
 * a later MariaDB counts as dependent. Pure.
 */

import { nameOf, type Term } from './terms.ts';

const setOf = (words: string): ReadonlySet<string> => new Set(words.trim().split(/\s+/));

/** The time at which a statement started is sent with it. `unsentSetting` has the exceptions. */
const statementTime = `NOW CURRENT_TIMESTAMP LOCALTIME LOCALTIMESTAMP CURDATE CURRENT_DATE CURTIME CURRENT_TIME
  UTC_DATE UTC_TIME UTC_TIMESTAMP`;

/** Words that may be followed by parentheses without being a function. */
const syntax = `AND OR XOR NOT IS IN LIKE BETWEEN ESCAPE DIV MOD CASE WHEN THEN ELSE END AS USING FROM FOR INTERVAL BOTH
  LEADING TRAILING NULL TRUE FALSE UNKNOWN BINARY CHAR CHARACTER VARCHAR NCHAR SET CHARSET COLLATE DECIMAL DOUBLE FLOAT
  INT INTEGER SIGNED UNSIGNED DATE DATETIME TIME TIMESTAMP MICROSECOND SECOND MINUTE HOUR DAY MONTH QUARTER YEAR`;

/**
 * Some functions are missing on purpose, because they read a setting that is not logged: WEEK, AES_ENCRYPT, PASSWORD,
 * REGEXP_REPLACE, and REPEAT, LPAD and SPACE, whose results are limited by max_allowed_packet.
 */
const functions = setOf(`${statementTime} ${syntax}
  IF IFNULL NULLIF COALESCE NVL NVL2 ISNULL GREATEST LEAST CAST CONVERT
  ABS CEIL CEILING FLOOR ROUND TRUNCATE SIGN CONV BIN OCT CRC32 BIT_COUNT PI SQRT
  CONCAT CONCAT_WS LOWER LCASE UPPER UCASE LEFT RIGHT MID SUBSTR SUBSTRING SUBSTRING_INDEX TRIM LTRIM RTRIM REPLACE
  REVERSE LENGTH CHAR_LENGTH CHARACTER_LENGTH OCTET_LENGTH BIT_LENGTH LOCATE INSTR POSITION ASCII ORD ELT FIELD
  FIND_IN_SET STRCMP HEX UNHEX TO_BASE64 FROM_BASE64 MD5 SHA SHA1 SHA2 INET_ATON INET_NTOA INET6_ATON INET6_NTOA
  DATE_ADD DATE_SUB ADDDATE SUBDATE ADDTIME SUBTIME DATEDIFF TIMEDIFF TIMESTAMPADD TIMESTAMPDIFF EXTRACT LAST_DAY
  DAYOFMONTH DAYOFWEEK DAYOFYEAR WEEKDAY TO_DAYS FROM_DAYS TO_SECONDS MAKEDATE MAKETIME TIME_TO_SEC SEC_TO_TIME
  JSON_ARRAY JSON_OBJECT JSON_EXTRACT JSON_VALUE JSON_QUERY JSON_QUOTE JSON_UNQUOTE JSON_LENGTH JSON_TYPE JSON_VALID
  JSON_CONTAINS JSON_EXISTS JSON_KEYS JSON_COMPACT POINT ST_GEOMFROMTEXT ST_POINTFROMTEXT ST_X ST_Y`);

const keywords = setOf(`${statementTime} ${syntax}`);

/** These mean the same with and without parentheses, at least in some sql_mode. */
const bareFunctions = setOf('CURRENT_USER CURRENT_ROLE SESSION_USER SYSDATE ROWNUM REGEXP RLIKE');
const symbols: ReadonlyMap<string, string> = new Map([
  ['@', 'reads a variable'],
  ['/', 'divides, with the precision that div_precision_increment sets'],
  ['{', 'has an ODBC escape'],
]);
const number = /^(?:\d+(?:E\d*)?|0X[\dA-F]+|0B[01]+)$/;
/** A character set or a base before a literal, as in `_utf8mb4'a'` and `b'0'`. */
const introducer = /^(?:_\w+|[BNX])$/;

export interface Reading {
  /** Otherwise any unknown word counts as dependent, because it may be a function without parentheses or a sequence. */
  readonly mayReadColumns: boolean;
}

/** Returns what makes the expression depend on the server, such as "calls UUID()", or undefined if nothing does. */
export function dependentPart(expression: readonly Term[], reading: Reading): string | undefined {
  // A loop instead of recursion, since the text decides how deep the groups are.
  const groups = [expression];
  for (const terms of groups) {
    for (const [at, term] of terms.entries()) {
      const part = partOf(
        term,
        { before: terms[at - 1]?.key ?? '', after: terms[at + 1]?.key ?? '' },
        reading,
      );
      if (part !== undefined) return part;
      if (term.key === '(') groups.push(term.inner);
    }
  }
  return undefined;
}

interface Neighbours {
  readonly before: string;
  readonly after: string;
}

function partOf(term: Term, neighbours: Neighbours, reading: Reading): string | undefined {
  const { key, text } = term;
  if (!/^[\w$`"\u0080-\uFFFF]/.test(text)) return symbols.get(key);
  if (neighbours.after === '(' || bareFunctions.has(key)) {
    return functions.has(key) && neighbours.before !== '.'
      ? undefined
      : `calls ${nameOf(term).toUpperCase()}()`;
  }
  return reading.mayReadColumns ? undefined : readName(term, neighbours);
}

function readName(term: Term, { before, after }: Neighbours): string | undefined {
  const { key } = term;
  if (key === '?' || keywords.has(key) || number.test(key)) return undefined;
  if (introducer.test(key) && (after === '?' || key === '_BINARY')) return undefined;
  if (['COLLATE', 'USING', 'SET', 'CHARSET'].includes(before)) return undefined;
  return key === 'NEXT' || key === 'PREVIOUS' ? 'reads a sequence' : `reads ${nameOf(term)}`;
}
