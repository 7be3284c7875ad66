/** Decides what becomes of each statement of a dump. SQL and names are byte strings. Pure. */
import { printable } from '@holdfast/base/text';
import { quotedName, tokenAt, type Escapes } from '@holdfast/mariadb/sql';
import { leaseTable, ledgerTables, sequencerTable } from '@holdfast/mariadb/tables';
import { detached, toText } from './byte-string.ts';
import { DumpDatabases } from './dump-databases.ts';
import { DumpEnding } from './dump-ending.ts';
import { DumpProblem } from './dump-problem.ts';
import { nearestCollation } from './mysql/collations.ts';
import { tableClauseEdits } from './mysql/table-clauses.ts';
import {
  collationEdits,
  definerWords,
  impliedCollationEdits,
  innodbEdits,
  qualifierEdits,
} from './rewrites.ts';
import type { DumpStatement } from './split-dump.ts';
import { edited, listItems, replacing, shapeOf, wordsOf, type Edit, type Word } from './sql-words.ts';
import { stagingAdvice } from './staging-advice.ts';
import type { ScriptDatabases } from './script-databases.ts';

/**
 * Global settings and GTID positions belong to the old server. Without the binary log the replicas would miss the import,
 * and without unique checks the server could accept rows that are duplicates under a replaced collation.
 */
const IGNORED =
  /^(?:@ @ )?(?:(?:GLOBAL|PERSIST|PERSIST_ONLY) |(?:(?:SESSION|LOCAL) (?:\. )?)?(?:SQL_LOG_BIN|GTID_\w+|WSREP_\w+|AUTOCOMMIT|UNIQUE_CHECKS) )/;

/** In these character sets the second byte of a character can be a backslash, which the splitter would misread. */
const AMBIGUOUS = /^(?:big5|cp932|gbk|gb18030|sjis)$/i;

export interface TranslatorOptions {
  /** The application's database. */
  readonly database: string;
  /** The schema that the dump is loaded into. */
  readonly schema: string;
  /** The database to take from a dump that has several. */
  readonly requested?: string | undefined;
  /** Given for a start-up script, which begins in the application's database. */
  readonly script?: ScriptDatabases | undefined;
  readonly collations: ReadonlySet<string>;
  /** Whether the server replicates, so that every table must use InnoDB. */
  readonly needsInnodb: boolean;
  /** Receives a sentence for each kind of change. It may repeat. */
  readonly note: (text: string) => void;
}

/** An event is created only once the import is complete, so that it cannot run earlier. */
export type Translation =
  | { readonly kind: 'rows' | 'other'; readonly sql: string; readonly name?: string }
  | { readonly kind: 'event'; readonly sql: string; readonly name: string };

/** These tables say which process is at work here, so they are neither dumped nor imported. */
export const LEASE_TABLES: readonly string[] = [leaseTable, sequencerTable];

/** The name of a statement's table is among this many words. */
const HEAD_WORDS = 20;

/** Matches up to the name of the object that a statement acts on. */
const HEAD =
  /^(?:(?:INSERT|REPLACE|UPDATE|DELETE|TRUNCATE)(?: (?:LOW_PRIORITY|DELAYED|HIGH_PRIORITY|IGNORE|INTO|FROM|TABLE))*|(?:CREATE|ALTER|DROP)(?: \S+)*? (TABLE|VIEW|SEQUENCE|TRIGGER|PROCEDURE|FUNCTION|EVENT|PACKAGE|INDEX|DATABASE|SCHEMA)(?: BODY)?(?: IF(?: NOT)? EXISTS)?|USE)(?= |$)/;

/** The statements that are left out, with the note for each kind. The import has its own transactions, and needs no locks. */
const SKIPPED: readonly (readonly [RegExp, string?])[] = [
  [
    /^(?:$|(?:UN)?LOCK TABLES?\b|START TRANSACTION|BEGIN(?: WORK)?$|COMMIT\b|DROP (?:DATABASE|SCHEMA) |FLUSH )/,
  ],
  [
    /^(?:GRANT|REVOKE|(?:CREATE(?: OR REPLACE)?|ALTER|DROP|RENAME) (?:USER|ROLE)|SET (?:PASSWORD|(?:DEFAULT )?ROLE))\b/,
    "The dump's accounts and privileges were left out.",
  ],
  [
    /^(?:CHANGE (?:MASTER|REPLICATION)|(?:START|STOP|RESET) (?:ALL|MASTER|SLAVE|REPLICA))\b/,
    "The dump's replication commands were left out.",
  ],
];

/** Other statements that only MySQL would run concern its server, such as its settings and statistics. */
const CHANGES_CONTENT = /^(?:CREATE|ALTER|DROP|RENAME|TRUNCATE|INSERT|REPLACE|UPDATE|DELETE)$/;
const QUOTED_CHARACTERS = 80;

/** No MySQL has the version 99999, which is used to turn code off. */
const MYSQL_VERSION = /^(?!99999)(?:50[7-9]|[89]\d\d)\d\d(?!\d)/;
const DIGITS = 5;

/** The header of a dump from MySQL 8 or 9, and the default collation there. */
const FROM_MYSQL_8 = /(?:Server version\s*:?|^-- Adminer \S+ MySQL)\s+[89][.\d]/i;
const MYSQL_8_COLLATION = 'utf8mb4_0900_ai_ci';

/** A statement with the object that it acts on. */
interface Parsed extends DumpStatement {
  readonly words: readonly Word[];
  readonly verb: string;
  /** Such as `TABLE`. It is undefined unless the statement is a definition. */
  readonly type: string | undefined;
  readonly qualifier: string | undefined;
  readonly name: string;
  /** The words from the name on. */
  readonly rest: readonly Word[];
}

export class Translator {
  /** Whether the dump has named the database's default character set or collation. */
  hasDatabaseDefaults = false;
  readonly #options: TranslatorOptions;
  readonly #databases: DumpDatabases | ScriptDatabases;
  readonly #ending = new DumpEnding();
  readonly #objects: Set<string>;
  #isFromMysql8 = false;

  constructor(options: TranslatorOptions) {
    this.#options = options;
    this.#objects = options.script?.objects ?? new Set();
    this.#databases = options.script?.begin() ?? new DumpDatabases(options.requested);
  }

  /**
   * @returns undefined for a statement that is left out
   * @throws DumpProblem
   */
  translate(statement: DumpStatement): Translation | undefined {
    if (!statement.isComment) return this.#statement(this.#asOnMysql(statement));
    this.#ending.readComment(statement.sql, statement.line);
    this.#isFromMysql8 ||= FROM_MYSQL_8.test(statement.sql);
    this.#databases.readComment(statement.sql);
    return undefined;
  }

  #asOnMysql(statement: DumpStatement): Parsed {
    const sql = withoutMysqlVersions(statement.sql, statement.escapes);
    const parsed = parse({ ...statement, sql });
    if (sql === statement.sql || CHANGES_CONTENT.test(parsed.verb)) return parsed;
    const start = printable(toText(statement.sql.slice(0, QUOTED_CHARACTERS)));
    if (!start.includes('GTID_PURGED'))
      this.#options.note(`What only MySQL would run was left out of: ${start}`);
    return parse(statement);
  }

  #statement(parsed: Parsed): Translation | undefined {
    const { verb, type, line } = parsed;
    if (this.#isSkipped(parsed)) return undefined;
    if (/^(?:ROLLBACK|LOAD)$/.test(verb))
      throw new DumpProblem(
        `${verb} is not supported in a dump. Use one that has its rows as INSERT statements`,
        line,
      );
    if (verb === 'SET') return this.#setting(parsed);
    if (verb === 'USE') {
      this.#databases.current = parsed.name;
      return;
    }
    if (type === 'DATABASE' || type === 'SCHEMA') return this.#databaseDefaults(parsed);
    return this.#content(parsed);
  }

  #isSkipped({ words, name, line }: Parsed): boolean {
    const shape = shapeOf(words.slice(0, HEAD_WORDS));
    const [skipped, note] = SKIPPED.find(([pattern]) => pattern.test(shape)) ?? [];
    if (note !== undefined) this.#options.note(note);
    if (/^DROP (?:DATABASE|SCHEMA) /.test(shape)) this.#options.script?.drop(name, line);
    return skipped !== undefined;
  }

  /** @throws DumpProblem if the dump is incomplete */
  end(): void {
    if (!this.#ending.isComplete() && this.#options.script === undefined)
      this.#options.note('The file has no ending that shows whether it is complete. Check its last table.');
    this.#databases.requireFound();
  }

  #setting({ sql, words, line }: Parsed): Translation | undefined {
    this.#ending.readSettings(words.slice(1), line);
    const accepted = acceptedSettings(words.slice(1), line);
    const editsOf = (part: readonly Word[]): Edit[] => [
      ...this.#collationEdits(part),
      ...fullUtf8Edits(part),
    ];
    const rewritten = (part: readonly Word[]): string => {
      const edits = new Map(editsOf(part).map(({ start, text }) => [start, text]));
      const space = (index: number): string => (part[index]?.start === part[index - 1]?.end ? '' : ' ');
      return part
        .map(({ start, end }, index) => space(index) + (edits.get(start) ?? sql.slice(start, end)))
        .join('');
    };
    if (accepted.length === 0) return undefined;
    // A version in a comment may exclude the statement, so it is rebuilt only if a part of it has to go.
    const isWhole = accepted.length === listItems(words).length;
    return {
      kind: 'other',
      sql: isWhole ? edited(sql, accepted.flatMap(editsOf)) : `SET${accepted.map(rewritten).join(',')}`,
    };
  }

  /** Keeps only the default character set and collation of CREATE DATABASE and ALTER DATABASE. */
  #databaseDefaults({ rest, name, line }: Parsed): Translation | undefined {
    const hasName = !/^(?:DEFAULT|CHARACTER|CHARSET|COLLATE)\b/.test(shapeOf(rest));
    const text = rest.map(({ key, value }) => (key === '?' && !/^\w+$/.test(value) ? key : value));
    const options = text
      .slice(Number(hasName))
      .join(' ')
      .match(/\b(?:CHARACTER SET|CHARSET|COLLATE)(?: =)? \w+/gi);
    if (options === null || (hasName && !this.#databases.includes(name, line))) return undefined;
    this.hasDatabaseDefaults = true;
    const sql = `ALTER DATABASE ${quotedName(this.#options.schema)} ${options.join(' ')}`;
    return { kind: 'other', sql: edited(sql, this.#collationEdits(wordsOf(sql))) };
  }

  #content(parsed: Parsed): Translation | undefined {
    const { verb, name, line } = parsed;
    const source = parsed.qualifier ?? this.#databases.current;
    if (!this.#databases.includes(source, line) || LEASE_TABLES.includes(name)) return undefined;
    const { database, schema } = this.#options;
    // A running sequencer would number entries in tables that are half loaded.
    if (schema === database && ledgerTables.includes(name))
      throw new DumpProblem(`importing a ledger ${stagingAdvice(toText(database))}`, line);
    if (hasRows(verb)) return { kind: 'rows', sql: this.#rows(parsed, source), name };
    return this.#definition(parsed, source);
  }

  /** A script may fill a table from another one, and name the database there too. */
  #rows(parsed: Parsed, source: string | undefined): string {
    const { sql, escapes } = parsed;
    const { database, schema, script } = this.#options;
    if (script === undefined || !/\bSELECT\b/i.test(sql)) return withQualifier(parsed, schema);
    const rename = { from: [source, database], to: schema, objects: script.objects };
    return edited(sql, qualifierEdits(wordsOf(sql, escapes), rename));
  }

  #definition(parsed: Parsed, source: string | undefined): Translation {
    const { sql, verb, type, name } = parsed;
    const { database, schema } = this.#options;
    const isEvent = type === 'EVENT' && verb !== 'DROP';
    // The application's own name is replaced too, because the statement would otherwise reach the live tables.
    const rename = { from: [source, database], to: isEvent ? database : schema, objects: this.#objects };
    if (verb === 'CREATE') this.#objects.add(name);
    const result = edited(sql, [...qualifierEdits(parsed.words, rename), ...this.#definitionEdits(parsed)]);
    return { kind: isEvent ? 'event' : 'other', sql: result, name };
  }

  #definitionEdits(parsed: Parsed): Edit[] {
    const { words, type, name } = parsed;
    const { note, needsInnodb } = this.#options;
    const definer = definerWords(words).map((word) => replacing(word));
    if (definer.length > 0)
      note('DEFINER clauses were removed, so those objects belong to the importing account.');
    const engine = type === 'TABLE' && needsInnodb ? innodbEdits(words) : [];
    if (engine.length > 0)
      note(`Table ${toText(quotedName(name))} was converted to InnoDB, which several servers need.`);
    return [...definer, ...engine, ...this.#mysqlEdits(parsed), ...this.#collationEdits(words)];
  }

  #mysqlEdits({ words, verb, type, qualifier, name, rest }: Parsed): Edit[] {
    const { note, collations } = this.#options;
    if (type === undefined || verb === 'DROP') return [];
    if (type === 'TABLE')
      return tableClauseEdits(rest.slice(qualifier === undefined ? 1 : 3), (change) =>
        note(printable(toText(`In table ${quotedName(name)}, ${change}.`))),
      );
    const implied = nearestCollation(MYSQL_8_COLLATION, collations) ?? MYSQL_8_COLLATION;
    const onConversion = (): void =>
      note(
        printable(
          toText(
            `In ${quotedName(name)}, text converted to utf8mb4 now ignores case even when compared with a _bin column.`,
          ),
        ),
      );
    return this.#isFromMysql8 ? impliedCollationEdits(words, implied, onConversion) : [];
  }

  #collationEdits(words: readonly Word[]): Edit[] {
    const { collations, note } = this.#options;
    return collationEdits(words, collations, (from, to) => note(`MySQL's collation ${from} became ${to}.`));
  }
}

/** Returns the databases in which a script creates tables. @param database the one in which it begins */
export async function databasesWithTables(
  statements: AsyncIterable<DumpStatement>,
  database: string,
): Promise<Set<string>> {
  const found = new Set<string>();
  for await (const statement of statements) {
    if (statement.isComment) continue;
    const { verb, type, qualifier, name } = parse(statement);
    if (verb === 'USE') database = name;
    if (verb === 'CREATE' && type === 'TABLE') found.add(qualifier ?? database);
  }
  return found;
}

function hasRows(verb: string): boolean {
  return verb === 'INSERT' || verb === 'REPLACE';
}

/** In a statement with rows, nothing but the table's qualifier is ever changed. */
function withQualifier({ sql, qualifier, rest: [first] }: Parsed, schema: string): string {
  return qualifier === undefined || first === undefined
    ? sql
    : edited(sql, [replacing(first, quotedName(schema))]);
}

function parse(statement: DumpStatement): Parsed {
  const { escapes } = statement;
  const verb = wordsOf(statement.sql, escapes, 1)[0]?.key ?? '';
  const sql = hasRows(verb) ? statement.sql : detached(statement.sql);
  const words = wordsOf(sql, escapes, hasRows(verb) ? 8 : Infinity);
  const definer = new Set(definerWords(words));
  const plain = words.filter((word) => !definer.has(word));
  const [head, type] = HEAD.exec(shapeOf(plain.slice(0, HEAD_WORDS))) ?? [];
  const rest = head === undefined ? [] : plain.slice(head.split(' ').length);
  return { ...statement, sql, words, verb, type, rest, ...nameIn(rest) };
}

function nameIn([first, dot, second]: readonly Word[]): Pick<Parsed, 'qualifier' | 'name'> {
  if (first === undefined) return { qualifier: undefined, name: '' };
  if (dot?.key !== '.' || second === undefined) return { qualifier: undefined, name: first.value };
  return { qualifier: detached(first.value), name: second.value };
}

/**
 * @param words those after SET
 * @returns the assignments that should run
 * @throws DumpProblem
 */
function acceptedSettings(words: readonly Word[], line: number): Word[][] {
  return listItems(words).filter((assignment) => {
    const shape = shapeOf(assignment);
    const charset = assignment.find(({ value }) => AMBIGUOUS.test(value));
    if (charset !== undefined && /^(?:NAMES|CHAR)/.test(shape))
      throw new DumpProblem(
        `a dump in ${charset.value} is not supported. Dump again with --default-character-set=utf8mb4`,
        line,
      );
    return !IGNORED.test(shape);
  });
}

/** Some tools announce `utf8`, which has no emoji, and write them anyway. All other text is the same in `utf8mb4`. */
function fullUtf8Edits(assignment: readonly Word[]): Edit[] {
  if (!/^(?:NAMES|CHARSET|CHARACTER SET) /.test(shapeOf(assignment))) return [];
  const partial = /^utf8(?:mb3)?(?=_|$)/i;
  return assignment
    .filter(({ value }) => partial.test(value))
    .map((word) => replacing(word, word.value.replace(partial, 'utf8mb4')));
}

/**
 * MariaDB skips a comment that names a version of MySQL from 5.7 on, while MySQL runs its content.
 * Returns the statement without those versions, so that MariaDB runs what MySQL would.
 */
function withoutMysqlVersions(sql: string, escapes: Escapes): string {
  if (!sql.includes('/*!')) return sql;
  const edits: Edit[] = [];
  for (let at = 0; at < sql.length; at = tokenAt(sql, at, escapes).end) {
    const start = at + '/*!'.length;
    if (sql.startsWith('/*!', at) && MYSQL_VERSION.test(sql.slice(start, start + DIGITS + 1)))
      edits.push({ start, end: start + DIGITS, text: '' });
  }
  return edited(sql, edits);
}
