/** A grammar of what clients do with a connection. A step's response depends only on the steps before it. */
import * as fc from 'fast-check';

export const SCHEMA = `DROP DATABASE IF EXISTS app; CREATE DATABASE app; USE app;
  CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, v INT, s VARCHAR(8) DEFAULT 'b', KEY (s));
  CREATE TABLE diagnostics (id INT PRIMARY KEY); CREATE SEQUENCE numbers NOCACHE;
  CREATE VIEW temps AS SELECT id FROM t WHERE s = 'temporary';
  CREATE VIEW lasts AS SELECT id, LAST_INSERT_ID() AS inserted FROM t; CREATE VIEW outer_lasts AS SELECT * FROM lasts;
  CREATE TABLE notes (id INT PRIMARY KEY, author TEXT);
  CREATE TRIGGER signed BEFORE INSERT ON notes FOR EACH ROW SET NEW.author = HEX(@a);
  CREATE PROCEDURE two() BEGIN SELECT 1; SELECT COUNT(*) FROM t; END;
  CREATE PROCEDURE adds() INSERT INTO t (v) VALUES (7);
  CREATE PROCEDURE fails() BEGIN START TRANSACTION; INSERT INTO t (v) VALUES (8); SIGNAL SQLSTATE '45000'; END;
  CREATE PROCEDURE gives(OUT n DECIMAL(5, 2)) SET n = 1.5;
  CREATE PROCEDURE assigns() SELECT 5 INTO @hidden;
  CREATE PROCEDURE sets() BEGIN SET @@div_precision_increment = 7, time_zone = '+11:00'; SIGNAL SQLSTATE '45000'; END;
  CREATE PROCEDURE narrows() SET TRANSACTION READ ONLY;
  CREATE PROCEDURE scratches() BEGIN CREATE TEMPORARY TABLE IF NOT EXISTS scratch (a INT); SIGNAL SQLSTATE '45000'; END;
  CREATE PROCEDURE tidies() BEGIN CREATE TEMPORARY TABLE own (a INT); PREPARE own FROM 'DO 0'; DEALLOCATE PREPARE own; DROP TEMPORARY TABLE own; END;
  CREATE PROCEDURE previous() SELECT LASTVAL(numbers);`;

/** Any statement may run these, so with them a crash closes every connection that has been used since it was last read. */
export const HIDING_CODE = `CREATE FUNCTION locks() RETURNS INT RETURN GET_LOCK('hidden', 0);
  CREATE FUNCTION counts() RETURNS INT BEGIN SET @@group_concat_max_len = 77; RETURN @b := IFNULL(LENGTH(@b), 0) + 1; END;
  CREATE TRIGGER remembers AFTER DELETE ON t FOR EACH ROW SELECT OLD.id INTO @hidden;`;

export const DATA = `TRUNCATE t; INSERT INTO t (v) VALUES (1), (2), (3), (4), (5); DELETE FROM notes; ALTER SEQUENCE numbers RESTART;`;

export type Event = 'move' | 'crash' | 'pause';

export type Step =
  | { readonly query: string }
  | { readonly prepare: string }
  /** A command about the prepared statement that is `pick` before the latest. */
  | { readonly use: (typeof USES)[number]; readonly pick: number }
  | { readonly command: (typeof COMMANDS)[number] }
  /** Only the session with the proxy gets these. */
  | { readonly event: Event };

const USES = [
  'execute',
  'execute without types',
  'cursor',
  'fetch',
  'long data',
  'bulk',
  'reset',
  'close',
] as const;
const COMMANDS = [
  'ping',
  'init db',
  'field list',
  'no multi-statements',
  'multi-statements',
  'reset',
  'unknown',
  'change user',
  'load data',
] as const;

type Text = fc.Arbitrary<string>;
const of = (...choices: (string | Text)[]): Text =>
  fc.oneof(...choices.map((one) => (typeof one === 'string' ? fc.constant(one) : one)));
/** Fills each hole of a template with a generated text. */
const sql = (parts: TemplateStringsArray, ...holes: Text[]): Text =>
  fc.tuple(...holes).map((texts) => String.raw(parts, ...texts));
const list = (item: Text, separator: string, maxLength = 3): Text =>
  fc.array(item, { minLength: 1, maxLength }).map((items) => items.join(separator));

const DIGIT = fc.integer({ min: 1, max: 9 }).map(String);
/** These look like code that matters. */
const KEYWORDS = of(
  'charges',
  'names',
  'SET sql_mode',
  'temporary',
  'GET_LOCK(',
  'a@b; COMMIT',
  '@a := 1',
  'FOUND_ROWS()',
  '@@last_gtid',
  'LASTVAL(numbers)',
  'SHOW WARNINGS',
  'KILL 1',
  'USE x',
);
const COMMENT = sql`/* ${KEYWORDS} ${DIGIT} */`;
const GAP = of(' ', ' ', '\n\t', COMMENT);
const LITERAL = of(sql`'${KEYWORDS}'`, `'it''s'`, `'\u00C3\u00A9'`, `''`, String.raw`'back\\'`);
const SWITCH = of('0', '1', 'ON', `'OFF'`, 'DEFAULT');
const CHARACTER_SET = of('utf8mb4', 'latin1', 'utf8mb3', 'binary', 'gbk');
const MODE = of(
  'ANSI_QUOTES',
  'NO_BACKSLASH_ESCAPES',
  'STRICT_ALL_TABLES',
  'PIPES_AS_CONCAT',
  'PAD_CHAR_TO_FULL_LENGTH',
  'EMPTY_STRING_IS_NULL',
  'ORACLE',
);

const VALUES: Readonly<Record<string, Text>> = {
  time_zone: of(
    sql`'+0${DIGIT}:00'`,
    `'Europe/Bucharest'`,
    'DEFAULT',
    '@@global.time_zone',
    `CONCAT('-0', 3, ':00')`,
  ),
  sql_mode: of(
    sql`'${list(MODE, ',')}'`,
    `''`,
    'DEFAULT',
    sql`CONCAT(@@sql_mode, ',${MODE}')`,
    sql`(SELECT REPLACE(@@session.sql_mode, '${MODE}', ''))`,
    '@mode',
  ),
  autocommit: SWITCH,
  foreign_key_checks: SWITCH,
  sql_safe_updates: SWITCH,
  sql_notes: SWITCH,
  sql_auto_is_null: SWITCH,
  sql_big_selects: SWITCH,
  tx_read_only: SWITCH,
  tx_isolation: of(`'READ-COMMITTED'`, `'SERIALIZABLE'`, 'DEFAULT'),
  character_set_results: of('NULL', 'utf16', CHARACTER_SET),
  character_set_client: CHARACTER_SET,
  collation_connection: of('latin1_bin', 'utf8mb4_unicode_ci', 'utf16_general_ci'),
  optimizer_switch: sql`'${of('index_merge', 'derived_merge', 'semijoin')}=${of('on', 'off')}'`,
  group_concat_max_len: of(sql`${DIGIT}0`, '@@group_concat_max_len + 1'),
  div_precision_increment: DIGIT,
  sql_select_limit: of('0', DIGIT, 'DEFAULT'),
  max_join_size: of('1000', 'DEFAULT'),
  max_statement_time: of('100.5', '0'),
  max_error_count: of('0', '2', 'DEFAULT'),
  lc_messages: of(`'de_DE'`, 'DEFAULT'),
  default_tmp_storage_engine: of('Aria', 'NULL'),
  system_versioning_asof: of(`'2020-01-01 10:00'`, 'DEFAULT'),
  timestamp: of(sql`170000000${DIGIT}.25`, 'DEFAULT'),
  insert_id: sql`${DIGIT}000`,
  last_insert_id: DIGIT,
};
const SPELLINGS = [
  (name: string) => name,
  (name: string) => `SESSION ${name.toUpperCase()}`,
  (name: string) => `LOCAL \`${name}\``,
  (name: string) => `@@${name}`,
  (name: string) => `@@SESSION.${name}`,
];
const USER_VARIABLE = of('@a', '@b', '@`two words`', '@A');
const USER_VALUE = of(
  DIGIT,
  LITERAL,
  'NULL',
  '-1.50',
  '1 / 3',
  '1e0 / 3',
  '1e300',
  '18446744073709551615',
  'CAST(5 AS UNSIGNED)',
  'CAST(7 AS DECIMAL)',
  'CAST(NULL AS DOUBLE)',
  `x'00ff'`,
  `_latin1 x'e9' COLLATE latin1_bin`,
  `REPEAT('long', 1000)`,
  `DATE '2020-02-29'`,
  'POINT(1, 2)',
  '@b',
);
const ASSIGNMENT = fc.oneof(
  {
    weight: 6,
    arbitrary: fc
      .tuple(fc.constantFrom(...Object.entries(VALUES)), fc.constantFrom(...SPELLINGS))
      .chain(
        ([[name, value], spell]) =>
          sql`${of(spell(name))}${of(' = ', '=', ' := ', sql`${GAP}=${GAP}`)}${value}`,
      ),
  },
  { weight: 2, arbitrary: sql`${USER_VARIABLE} = ${USER_VALUE}` },
  of(
    sql`NAMES ${CHARACTER_SET}`,
    `NAMES 'utf8mb4' COLLATE 'utf8mb4_bin'`,
    sql`CHARACTER SET ${CHARACTER_SET}`,
    '@mode = @@sql_mode',
  ),
);
const SET = sql`${of('SET', 'set')}${GAP}${list(ASSIGNMENT, ', ')}`;
const SETTING = fc.oneof(
  { weight: 6, arbitrary: SET },
  sql`SET ${of('SESSION ', '')}TRANSACTION ${of('READ ONLY', 'READ WRITE', 'ISOLATION LEVEL READ UNCOMMITTED')}`,
  of('USE app', 'USE app', 'use `information_schema`', 'SET ROLE NONE'),
  // With `autocommit` in the same statement, MariaDB loses track of such a subquery's transaction.
  sql`SET ${of(USER_VARIABLE, 'group_concat_max_len')} = (SELECT COUNT(*) + 100 FROM app.t)`,
);

const READ = of(
  'SELECT ROW_COUNT(), FOUND_ROWS(), LAST_INSERT_ID()',
  'SELECT FOUND_ROWS()',
  sql`SELECT ${of('@@last_gtid', '@@SESSION.last_gtid AS position', 'ROW_COUNT(), @@last_gtid')}`,
  sql`SHOW ${of('WARNINGS', 'WARNINGS', 'ERRORS', 'WARNINGS LIMIT 1', 'WARNINGS LIMIT 1, 5', 'COUNT(*) WARNINGS')}`,
  'SELECT @@warning_count',
  'SELECT id FROM diagnostics',
  sql`SELECT ${USER_VARIABLE}, COLLATION(@a), @hidden`,
  sql`SELECT ${LITERAL}, 1 / 3, FROM_UNIXTIME(86400), 'a' || 'b', DATABASE()`,
  `SELECT IS_USED_LOCK('own') = CONNECTION_ID(), IS_USED_LOCK('hidden') = CONNECTION_ID()`,
  'SELECT * FROM t ORDER BY id',
  'SELECT * FROM notes ORDER BY id',
  'SELECT COUNT(*) FROM scratch',
  'SELECT * FROM temps',
);
const WORK = of(
  sql`INSERT INTO t (v) VALUES (${DIGIT})${of('', ', (2)', ' RETURNING id')}`,
  sql`INSERT INTO t (id, v) VALUES (${DIGIT}, 0)${of('', ' ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id)')}`,
  sql`INSERT IGNORE INTO t (v, s) VALUES (1, ${LITERAL}), (2, 'much too long'), (3, 'much too long')`,
  sql`REPLACE INTO notes (id) VALUES (${DIGIT})`,
  sql`UPDATE t SET v = v + 1 WHERE id <= ${DIGIT}`,
  sql`DELETE FROM t WHERE id = ${DIGIT}`,
  sql`SELECT SQL_CALC_FOUND_ROWS id FROM t ORDER BY id LIMIT ${DIGIT}`,
  sql`SELECT ${LITERAL} + 1`,
  of('SELECT nothing FROM t', 'SELEC', 'DROP TABLE IF EXISTS nothing'),
  sql`DO LAST_INSERT_ID(${DIGIT})`,
  sql`SET STATEMENT max_statement_time = 100 FOR ${of('SELECT @@max_statement_time', 'UPDATE t SET v = 0 WHERE id = 1')}`,
  of(sql`SELECT ${USER_VARIABLE} := ${USER_VALUE}`, sql`SELECT ${USER_VALUE} INTO ${USER_VARIABLE}`),
  of('SELECT NEXTVAL(numbers)', 'SELECT PREVIOUS VALUE FOR numbers', 'SELECT locks()', 'SELECT counts()'),
  of('BEGIN', 'START TRANSACTION READ ONLY', 'SAVEPOINT s', 'ROLLBACK TO s'),
  of('COMMIT', 'COMMIT', 'ROLLBACK'),
  of('COMMIT', 'ROLLBACK'),
);
const CALL = sql`CALL ${of('two()', 'adds()', 'fails()', 'gives(@b)', 'assigns()', 'sets()', 'narrows()', 'tidies()', 'previous()')}`;
/** What cannot move, how it is used, and how it is given up. */
const HOLDINGS = [
  [`SELECT GET_LOCK('own', 0)`, `SELECT GET_LOCK('taken', 0)`, `DO RELEASE_LOCK('own')`],
  [
    'CREATE TEMPORARY TABLE scratch (a INT)',
    'SELECT * FROM scratch',
    'DROP TEMPORARY TABLE IF EXISTS scratch',
  ],
  ['CALL scratches()', 'INSERT INTO scratch VALUES (1)', 'DROP TABLE IF EXISTS scratch'],
  [`PREPARE one FROM 'SELECT 1'`, 'EXECUTE one', 'DEALLOCATE PREPARE one'],
  ['SET autocommit = 0; SAVEPOINT s', 'ROLLBACK TO s', 'RELEASE SAVEPOINT s'],
  ['LOCK TABLES t WRITE', 'SELECT COUNT(*) FROM t', 'UNLOCK TABLES'],
  ['HANDLER t OPEN AS opened', 'HANDLER opened READ FIRST', 'HANDLER opened CLOSE'],
  [`XA START 'x'`, `XA END 'x'`, `XA ROLLBACK 'x'`],
] as const;

const dynamic = (text: string): string =>
  `EXECUTE IMMEDIATE x'${Buffer.from(text, 'latin1').toString('hex')}'`;
/** After a block that has set the SQL mode, MariaDB's status has the flags of a mode that the session does not have. */
const SET_IN_BLOCK = SET.filter((text) => !/sql_mode/i.test(text));
const STATEMENT = fc.oneof(
  { weight: 4, arbitrary: SETTING },
  { weight: 4, arbitrary: READ },
  { weight: 4, arbitrary: WORK },
  CALL,
);
const QUERY = fc.oneof(
  { weight: 10, arbitrary: STATEMENT },
  {
    weight: 2,
    arbitrary: of(
      sql`${COMMENT}${STATEMENT}`,
      sql`${STATEMENT} ${COMMENT}`,
      sql`${STATEMENT} -- ${KEYWORDS}`,
      sql`${STATEMENT};`,
    ),
  },
  list(of(SETTING, WORK), '; '),
  of(sql`/*!40101 ${SETTING} */`, SET.map(dynamic), sql`BEGIN NOT ATOMIC ${SET_IN_BLOCK}; SELECT 1; END`),
);
const PREPARED = of(
  'SELECT id, v + ? FROM t ORDER BY id',
  'DELETE FROM t WHERE id = ?',
  'INSERT INTO t (v) VALUES (?)',
  sql`SELECT ${LITERAL}, "v", 'a' || 'b', ?, DATABASE() FROM app.t LIMIT 1`,
  of('SET SESSION group_concat_max_len = ?', 'SET @a = ?', `SET @b = '\u00C3\u00A9', @a = ?`),
  'SELECT LENGTH(?), ROW_COUNT(), LAST_INSERT_ID()',
  of('SELECT missing FROM t WHERE id = ?', 'SELECT a + ? FROM scratch'),
);

const one = <T>(step: fc.Arbitrary<T>): fc.Arbitrary<T[]> => step.map((only) => [only]);
const queries = (texts: readonly string[]): Step[] => texts.map((query) => ({ query }));
const use = (kind: (typeof USES)[number]): Step => ({ use: kind, pick: 0 });

const USUAL_SETTINGS = [
  sql`NAMES ${CHARACTER_SET}`,
  ...['time_zone', 'sql_mode', 'autocommit'].map((name) => sql`${of(name)} = ${VALUES[name] as Text}`),
];
/** A pool sets the same thing for each request, alone or with more, and its driver keeps what it has prepared in between. */
const REQUESTS: fc.Arbitrary<Step[]> = fc
  .constantFrom(...USUAL_SETTINGS)
  .map(
    (first) => sql`SET ${first}${of('', '', sql` ${COMMENT}`, sql`, ${of(ASSIGNMENT, ...USUAL_SETTINGS)}`)}`,
  )
  .chain((query) => fc.array(fc.tuple(query, PREPARED), { minLength: 2, maxLength: 3 }))
  .map((requests) => requests.flatMap(([query, prepare]) => [{ query }, { prepare }, use('execute')]));

/** A framework makes several settings at once when it connects, and the application changes one of them later. */
const OVERRIDE: fc.Arbitrary<Step[]> = fc
  .shuffledSubarray(USUAL_SETTINGS, { minLength: 2 })
  .chain((settings) => fc.tuple(fc.tuple(...settings), of(...settings)))
  .map(([all, later]) => queries([`SET ${all.join(', ')}`, `SET ${later}`]));

/** Each habit is a few steps that belong together, such as taking a lock and releasing it. */
const HABIT: fc.Arbitrary<Step[]> = fc.oneof(
  { weight: 24, arbitrary: one(fc.record({ query: QUERY })) },
  { weight: 4, arbitrary: PREPARED.map((prepare) => [{ prepare }, use('execute')]) },
  {
    weight: 4,
    arbitrary: one(
      fc.record({ use: fc.oneof(fc.constant(USES[0]), fc.constantFrom(...USES)), pick: fc.nat(2) }),
    ),
  },
  { weight: 2, arbitrary: one(fc.record({ command: fc.constantFrom(...COMMANDS) })) },
  { weight: 2, arbitrary: REQUESTS },
  { weight: 2, arbitrary: OVERRIDE },
  { weight: 2, arbitrary: fc.constantFrom(...HOLDINGS).map(queries) },
  one(fc.record({ query: fc.constantFrom(...HOLDINGS.flat()) })),
  fc.constant<Step[]>([{ prepare: 'SELECT ?, @@last_gtid' }, use('execute'), use('close')]),
);
/** A pool repeats a setting for each request. */
const REPETITION = SETTING.map((setting) => queries(Array.from({ length: 300 }, () => setting)));

/**
 * When `SET autocommit` ends a transaction, MariaDB gives the next one the same access mode and isolation level, whatever the session has
 * set. Nothing reports that, so a move applies the session's. A `COMMIT` before such a statement avoids the bug.
 */
function withCommits(habits: readonly Step[][]): Step[][] {
  let hasCharacteristics = false;
  const guarded = (step: Step): Step[] => {
    const text =
      'query' in step
        ? step.query.replace(/x'(\w+)'$/, (_, hex: string) => Buffer.from(hex, 'hex').toString('latin1'))
        : '';
    hasCharacteristics ||= /TRANSACTION |tx_|narrows/i.test(text);
    return hasCharacteristics && /autocommit/i.test(text) ? [{ query: 'COMMIT' }, step] : [step];
  };
  return habits.map((steps) => steps.flatMap(guarded));
}

export interface Script {
  readonly deprecatesEof: boolean;
  readonly tracksSession: boolean;
  readonly habits: readonly (readonly Step[])[];
  /** What the connection's previous client has done. */
  readonly before?: readonly (readonly Step[])[];
}

/** @param events what may happen to the session with the proxy between two habits. One of them also follows the last. */
export function scripts(...events: readonly (readonly Event[])[]): fc.Arbitrary<Script> {
  const event = fc.constantFrom(...events).map((names) => names.map((name): Step => ({ event: name })));
  const habit = fc.oneof({ weight: 240, arbitrary: HABIT }, { weight: 40, arbitrary: event }, REPETITION);
  const habits = fc
    .tuple(fc.array(habit, { maxLength: 30, size: 'max' }), event)
    .map(([all, last]) => withCommits([...all, last]));
  return fc.record({ deprecatesEof: fc.boolean(), tracksSession: fc.boolean(), habits });
}

const TABLE_READ = of(
  sql`SELECT ${of('*', 'COUNT(*)', 'v / 3', 'GROUP_CONCAT(s, s)', 'FROM_UNIXTIME(v)', `s || 'x'`, '"s"', LITERAL)} FROM t ORDER BY id`,
  sql`SELECT ${of('', 'SQL_CALC_FOUND_ROWS ')}id FROM t ORDER BY id LIMIT ${DIGIT}${of('', ' OFFSET 1')}`,
  sql`SELECT ${of('s + 1', 'EXP(v * 300)', 'nothing', 'LAST_INSERT_ID()', 'FOUND_ROWS()', '@a', 'counts()')} FROM t ORDER BY id`,
  sql`SELECT * FROM ${of('temps', 'lasts', 'outer_lasts', 'numbers', 'scratch', 'app.t')} ORDER BY 1`,
);
const READING = one(fc.record({ query: fc.oneof({ weight: 3, arbitrary: TABLE_READ }, READ, WORK) }));
const READ_ONLY = fc
  .tuple(
    fc.constantFrom(
      ['START TRANSACTION READ ONLY', 'COMMIT'],
      ['SET TRANSACTION READ ONLY', 'BEGIN', 'ROLLBACK'],
      ['SET SESSION TRANSACTION READ ONLY', 'SET autocommit = 0', 'COMMIT'],
    ),
    fc.array(READING, { maxLength: 4 }),
  )
  .map(([frame, reads]) => [...queries(frame.slice(0, -1)), ...reads.flat(), ...queries(frame.slice(-1))]);

/** These sessions mostly read tables, and pause now and then, so that the proxy knows their state. */
export function readingScripts(): fc.Arbitrary<Script> {
  const event = fc.constantFrom<Event>('pause', 'move').map((name): Step[] => [{ event: name }]);
  const habit = fc.oneof(
    { weight: 10, arbitrary: READING },
    { weight: 5, arbitrary: HABIT },
    READ_ONLY,
    event,
  );
  const habits = fc.array(habit, { maxLength: 30, size: 'max' }).map(withCommits);
  return fc.record({ deprecatesEof: fc.boolean(), tracksSession: fc.boolean(), habits });
}

/** Each of these sessions gets the connection of another. */
export function followingScripts(): fc.Arbitrary<Script> {
  return fc.tuple(scripts([]), scripts([])).map(([script, { habits }]) => ({ ...script, before: habits }));
}
