/**
 * Recognizes the reads whose answer depends only on the tables and on the session's settings. It allows what it knows, so a function that
 * is not listed here keeps a statement on the primary. Pure, and linear in the text's length.
 */
import { piecesOf } from '../state/mask.ts';
import { hasAmbiguousStrings } from '../state/statement-traits.ts';
import type { Reason } from './places.ts';

const words = (text: string): string[] => text.trim().split(/\s+/);

/** A parenthesis after these is no call. */
const KEYWORDS =
  words(`against all and any as between by case distinct distinctrow div else except exists from having in index intersect
  interval is join key like limit mod not on or over partition regexp rlike row select some straight_join then union using values when
  where with xor binary char character datetime decimal double float nchar time varchar group sql_calc_found_rows sql_no_cache`);

/** The clock is missing on purpose: a replica's may be behind the primary's, which has dated the rows. */
const FUNCTIONS =
  words(`abs acos adddate addtime ascii asin atan atan2 avg bin bit_and bit_count bit_length bit_or bit_xor cast ceil ceiling
  char_length character_length coalesce collation concat concat_ws conv convert convert_tz cos cot count crc32 cume_dist date date_add
  date_format date_sub datediff day dayname dayofmonth dayofweek dayofyear degrees dense_rank elt exp extract field find_in_set first_value
  floor format from_base64 from_days from_unixtime greatest group_concat hex hour if ifnull inet6_aton inet6_ntoa inet_aton inet_ntoa instr
  isnull json_array json_arrayagg json_contains json_contains_path json_exists json_extract json_keys json_length json_object
  json_objectagg json_overlaps json_query json_quote json_search json_type json_unquote json_valid json_value lag last_day last_value lcase
  lead least left length ln locate log log10 log2 lower lpad ltrim makedate maketime match max md5 median microsecond mid min minute month
  monthname nth_value ntile nullif nvl oct octet_length ord percent_rank pi position pow power quarter quote radians rand rank regexp_instr
  regexp_replace regexp_substr repeat replace reverse right round row_number rpad rtrim sec_to_time second sha sha1 sha2 sign sin soundex
  space sqrt st_asbinary st_astext st_contains st_distance st_distance_sphere st_geomfromtext st_intersects st_within st_x st_y std stddev
  stddev_pop stddev_samp str_to_date strcmp subdate substr substring substring_index subtime sum tan time_format time_to_sec timediff
  timestamp timestampadd timestampdiff to_base64 to_days trim truncate ucase unhex unix_timestamp upper var_pop var_samp variance week
  weekday weekofyear year yearweek`);

const CALLABLE = new Set([...KEYWORDS, ...FUNCTIONS]);
/** It takes the whole name, so one with a schema or in quotes is never among the callable ones. */
const CALL = /(?:\. ?|(?<![\w$\u0080-\u00FF`"]))[\w$\u0080-\u00FF`"]+(?= ?\()/g;
const CALL_WITHOUT_NAME =
  /\b(?:current_(?:date|time|timestamp|user|role)|localtime|localtimestamp|utc_(?:date|time|timestamp)|sysdate|system_time|nextval|currval|(?:next|previous) value|unix_timestamp ?\( ?\))(?!\w)/;
const LOCKS_OR_STORES = /\b(?:for update|share mode|into|procedure)\b/;
/** Names in quotes are masked, so the text itself is searched. A string that matches only costs the statement its replica. */
const SERVER_SCHEMAS = /\b(?:information_schema|performance_schema)\b|\b(?:mysql|sys)\b[`"]?\s*(?:\.|\/\*)/i;

export function isServerSchema(name: string): boolean {
  return SERVER_SCHEMAS.test(`${name}.`);
}

/**
 * Returns why a command's text must run on the primary, or undefined.
 * @param sql the command's bytes as Latin-1
 */
export function whyNotHarmless(sql: string, hasEscapes: boolean): Reason | undefined {
  const pieces = piecesOf(sql, hasEscapes);
  const code = pieces[0]?.code ?? '';
  if (!/^[ (]*(?:select|with)\b/.test(code)) return 'write';
  if (pieces.length > 1) return 'several';
  if (hasAmbiguousStrings(sql, pieces)) return 'encoding';
  if (LOCKS_OR_STORES.test(code)) return 'locks';
  if (CALL_WITHOUT_NAME.test(code) || code.match(CALL)?.some((name) => !CALLABLE.has(name)))
    return 'function';
  if (code.includes('@')) return 'variable';
  if (SERVER_SCHEMAS.test(sql)) return 'catalog';
  return readsTable(code) ? undefined : 'tableless';
}

/** Only such a statement clears the warnings of the one before. A `FROM` in parentheses may belong to a function. */
function readsTable(code: string): boolean {
  let depth = 0;
  for (const [token] of code.matchAll(/[()]|(?<![\w$.\u0080-\u00FF])from(?![\w$\u0080-\u00FF]| dual\b)/g)) {
    if (token === '(') depth += 1;
    else if (token === ')') depth -= 1;
    else if (depth === 0) return true;
  }
  return false;
}

/** The functions that a session calls for its own state or its server's, none of which reads a table. */
const OF_SESSION = new Set(
  words(`connection_id current_timestamp database found_rows get_lock is_free_lock is_used_lock last_insert_id now release_lock row_count
    schema user utc_timestamp uuid version`),
);

/** Returns whether a statement's masked code may read a table, itself or through stored code. */
export function mayReadTable(code: string): boolean {
  const isStored = (name: string): boolean => !CALLABLE.has(name) && !OF_SESSION.has(name);
  return /\bfrom\b/.test(code) || code.match(CALL)?.some(isStored) === true;
}
