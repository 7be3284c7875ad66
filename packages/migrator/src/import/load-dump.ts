/** Runs a dump's statements in the current database. The next statement is prepared while the server runs the last. */
import { abortable, messageOf, OperationError } from '@holdfast/base';
import { printable } from '@holdfast/base/text';
import { errorNumber, isFatal } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { OWN_SETTINGS, type ByteSession } from './byte-session.ts';
import { toText } from './byte-string.ts';
import { DumpProblem } from './dump-problem.ts';
import { splitDump } from './split-dump.ts';
import { currentSettings, type StoredObject } from './stored-objects.ts';
import { Translator, type Translation, type TranslatorOptions } from './translator.ts';

export interface LoadOptions extends Omit<TranslatorOptions, 'collations'> {
  readonly text: AsyncIterable<string>;
  readonly signal: AbortSignal;
}

export interface Loaded {
  readonly rows: number;
  /** The events, which have not been created. */
  readonly events: readonly StoredObject[];
  /** Whether the dump has named the database's default character set or collation. */
  readonly hasDatabaseDefaults: boolean;
}

/** Rows are committed after this many bytes of SQL. Larger transactions would hold up replicas and Galera's other writes. */
const TRANSACTION_BYTES = 4 * 1024 ** 2;

/** The server has replaced or dropped bytes that are invalid in the dump's character set. */
const INCORRECT_VALUE = '1366';
/** These warnings are about binary data in a string, and about the ignored value of a generated column. */
const HARMLESS = new Set(['1300', '1906']);
const MOST_WARNINGS = 5;
/** Text in Latin-1 hardly ever has such a sequence. */
const UTF8_CHARACTER = /[\xC2-\xDE][\x80-\xBF]|[\xE0-\xF4][\x80-\xBF]{2}/;

/** With these errors the server is at fault: it is out of space or memory, read-only, stopping, or has killed the statement. */
const SERVER_FAILURES = new Set([
  3, 1021, 1030, 1037, 1041, 1047, 1053, 1114, 1180, 1205, 1213, 1290, 1317, 1836, 1927,
]);
const DUPLICATE = 1062;

/** @throws DumpProblem for what is wrong with the dump, and OperationError when the server fails */
export async function loadDump(session: ByteSession, options: LoadOptions): Promise<Loaded> {
  const { text, signal } = options;
  const [packet] = await session.column('SELECT @@max_allowed_packet');
  const translator = new Translator({ ...options, collations: await readCollations(session) });
  const loader = new Loader(session, options.note);
  // The comment hides the setting from servers before 10.11.
  await session.run(
    'SET sql_mode = DEFAULT, autocommit = 0 /*M!101100 , system_versioning_insert_history = 1 */',
  );
  // A script relies on the server's defaults, such as cascading deletes.
  if (options.script !== undefined) await session.run('SET foreign_key_checks = 1');
  const statements = splitDump(text, Number(packet), options.script !== undefined);
  let running = Promise.resolve();
  try {
    for (;;) {
      const [next] = await Promise.all([abortable(statements.next(), signal), running]);
      if (next.done === true) break;
      const translation = translator.translate(next.value);
      if (translation !== undefined) running = loader.run(translation, next.value.line);
    }
  } finally {
    // The earlier statement's error comes first.
    await running;
  }
  translator.end();
  await session.run('COMMIT');
  await session.run(OWN_SETTINGS);
  return { rows: loader.rows, events: loader.events, hasDatabaseDefaults: translator.hasDatabaseDefaults };
}

/** From 10.10 on, the full names of the UCA 14 collations are only in a column that earlier servers lack. */
async function readCollations(session: ByteSession): Promise<Set<string>> {
  const rows = await session.rows(
    "SELECT * FROM information_schema.COLLATION_CHARACTER_SET_APPLICABILITY WHERE CHARACTER_SET_NAME = 'utf8mb4'",
  );
  return new Set(rows.map((row) => row['FULL_COLLATION_NAME'] ?? row['COLLATION_NAME'] ?? ''));
}

class Loader {
  rows = 0;
  readonly events: StoredObject[] = [];
  readonly #session: ByteSession;
  readonly #note: (text: string) => void;
  #uncommitted = 0;
  #warnings = 0;
  #hasUtf8 = false;

  constructor(session: ByteSession, note: (text: string) => void) {
    this.#session = session;
    this.#note = note;
  }

  async run(translation: Translation, line: number): Promise<void> {
    try {
      if (translation.kind === 'rows') await this.#insert(translation.sql, line);
      else if (translation.kind === 'event') await this.#defer(translation);
      else await this.#session.run(translation.sql);
    } catch (error) {
      throw explained(error, line, translation.name);
    }
  }

  async #insert(sql: string, line: number): Promise<void> {
    this.#hasUtf8 ||= UTF8_CHARACTER.test(sql);
    const { affectedRows = 0, warningStatus = 0 } = await this.#session.run(sql);
    this.rows += affectedRows;
    if (warningStatus > 0) await this.#checkWarnings(line);
    this.#uncommitted += sql.length;
    if (this.#uncommitted < TRANSACTION_BYTES) return;
    this.#uncommitted = 0;
    await this.#session.run('COMMIT');
  }

  /** Dumps turn strict mode off, so the server only warns when it stores something other than it was given. */
  async #checkWarnings(line: number): Promise<void> {
    for (const { Code: code, Message: message } of await this.#session.rows('SHOW WARNINGS')) {
      const text = printable(toText(message ?? ''));
      if (code === INCORRECT_VALUE)
        throw new DumpProblem(
          `the server would change a value: ${text}. ${valueAdvice(text, this.#hasUtf8)}`,
          line,
        );
      if (HARMLESS.has(code ?? '')) continue;
      this.#warnings += 1;
      this.#note(this.#warnings > MOST_WARNINGS ? 'There were more warnings.' : `Line ${line}: ${text}.`);
    }
  }

  async #defer({ sql, name }: { readonly sql: string; readonly name: string }): Promise<void> {
    this.events.push({ type: 'EVENT', name, sql, settings: await currentSettings(this.#session) });
  }
}

/** Reading UTF-8 as Latin-1 never fails and garbles all of it, so that is advised only for a file that has had no UTF-8. */
function valueAdvice(warning: string, hasUtf8: boolean): string {
  if (!warning.startsWith('Incorrect string')) return 'Correct that value';
  return hasUtf8
    ? 'Correct that value, or give its column the character set utf8mb4'
    : 'Correct that value. Only if none of the file is in UTF-8, name its character set before the rows, as in SET NAMES latin1;';
}

function explained(error: unknown, line: number, name = ''): unknown {
  if (error instanceof DumpProblem) return error;
  const number = errorNumber(error);
  const reason = printable(messageOf(error).replaceAll(/\s+/g, ' '));
  if (number === undefined || isFatal(error) || SERVER_FAILURES.has(number))
    return new OperationError(`the server failed at line ${line}: ${reason}`);
  const advice =
    number === DUPLICATE
      ? 'If the dump is from MySQL, the two values may differ only under its collation'
      : 'Correct that in the file, or in the database that it was made from';
  const object = name === '' ? '' : ` for ${printable(toText(quotedName(name)))}`;
  return new DumpProblem(
    `the server rejected this statement${object}: ${reason} (error ${number}). ${advice}`,
    line,
  );
}
