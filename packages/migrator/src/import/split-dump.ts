/**
 * Splits a dump into statements as it arrives, like the `mariadb` client. It holds little more than one statement. Of the
 * client's commands it knows only DELIMITER, and it rejects those that start with a backslash. Pure.
 */
import { plainEnd, tokenAt, usualEscapes, type Escapes } from '@holdfast/mariadb/sql';
import { escapesAfter } from '../sql/sql-mode.ts';
import { DumpProblem } from './dump-problem.ts';

export interface DumpStatement {
  /** A byte string, without the delimiter. */
  readonly sql: string;
  /** The 1-based line of its first character. */
  readonly line: number;
  readonly escapes: Escapes;
  /** A comment between statements, which may name the database. */
  readonly isComment: boolean;
}

/** As in the client, `--` needs no space here. Version 999999 marks the line that turns on the client's sandbox mode. */
const COMMENT = /(?:--|#)[^\n]*(?:\n|$)|\/\*(?:M?!999999|(?!M?!))[^]*?\*\//y;
const NOT_SPACE = /[^ \t\n\v\f\r]|$/;
const DELIMITER = /delimiter[ \t]+(['"`]?)([^\s\\]+?)\1(?:[ \t\r][^\n]*)?(?:\n|$)/iy;
const SOURCE = /(?:source|system|connect|tee|pager|edit)[ \t]/iy;

/**
 * @param longest the size in bytes above which a statement is rejected, which bounds the memory
 * @param isScript the last statement may lack its delimiter, which in a dump means that it is cut off
 * @throws DumpProblem
 */
export async function* splitDump(
  chunks: AsyncIterable<string> | Iterable<string>,
  longest: number,
  isScript = false,
): AsyncGenerator<DumpStatement, void> {
  const splitter = new Splitter(longest);
  for await (const chunk of chunks) yield* splitter.push(chunk);
  yield* splitter.end(isScript);
}

class Splitter {
  readonly #longest: number;
  #text = '';
  #line = 1;
  #delimiter = ';';
  #escapes = usualEscapes;
  /** An unfinished statement is scanned again once it has doubled, which keeps the total time linear. */
  #scanAt = 0;

  constructor(longest: number) {
    this.#longest = longest;
  }

  *push(chunk: string): Generator<DumpStatement, void> {
    this.#text += chunk;
    if (this.#text.length < this.#scanAt) return;
    yield* this.#statements(false);
    this.#requireFit(this.#text.length - this.#delimiter.length);
    this.#scanAt = this.#text.length * 2;
  }

  *end(isScript: boolean): Generator<DumpStatement, void> {
    yield* this.#statements(true);
    if (isScript && this.#text !== '') {
      this.#text += `\n${this.#delimiter}`;
      yield* this.#statements(true);
    }
    if (this.#text === '') return;
    throw new DumpProblem(
      `the file ends inside this statement, so it is probably cut off. Copy or create it again, or add the missing ${this.#delimiter}`,
      this.#line,
    );
  }

  *#statements(isLast: boolean): Generator<DumpStatement, void> {
    for (;;) {
      this.#consume(this.#text.search(NOT_SPACE));
      const line = this.#line;
      const escapes = this.#escapes;
      const [between, , delimiter] = this.#match(COMMENT) ?? this.#match(DELIMITER) ?? [];
      if (between === undefined) {
        const sql = this.#takeStatement();
        if (sql === undefined) return;
        yield { sql, line, escapes, isComment: false };
        continue;
      }
      // The rest of the line may be in the next chunk.
      if (between.length === this.#text.length && !isLast) return;
      this.#delimiter = delimiter ?? this.#delimiter;
      yield { sql: this.#consume(between.length), line, escapes, isComment: true };
    }
  }

  #takeStatement(): string | undefined {
    const [command] = this.#match(SOURCE) ?? [];
    if (command !== undefined) throw clientCommand(command, this.#line);
    // An unfinished sandbox line contains a backslash, and an unfinished DELIMITER line may contain the delimiter.
    if (/^(?:\/\*M?!999999|delimiter[ \t][^\n]*$)/i.test(this.#text)) return undefined;
    const end = this.#statementEnd();
    if (end === undefined) return undefined;
    this.#requireFit(end);
    const sql = this.#consume(end);
    this.#consume(this.#delimiter.length);
    this.#escapes = escapesAfter(sql, this.#escapes) ?? this.#escapes;
    return sql;
  }

  #statementEnd(): number | undefined {
    const text = this.#text;
    const delimiter = this.#delimiter;
    for (let at = 0; at < text.length; at = tokenAt(text, at, this.#escapes).end) {
      if (delimiter === ';') at = plainEnd(text, at);
      if (text.startsWith(delimiter, at)) return at;
      // \N is NULL.
      if (text[at] === '\\' && (text[at + 1] ?? 'N') !== 'N')
        throw clientCommand(text.slice(at, at + 2), this.#line + lineBreaks(text.slice(0, at)));
    }
    return undefined;
  }

  #requireFit(length: number): void {
    if (length <= this.#longest) return;
    throw new DumpProblem(
      `this statement is longer than the server's max_allowed_packet of ${this.#longest} bytes. ` +
        'Raise that in database.settings, or dump again with fewer rows in each INSERT',
      this.#line,
    );
  }

  #match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = 0;
    return pattern.exec(this.#text);
  }

  #consume(length: number): string {
    const taken = this.#text.slice(0, length);
    this.#text = this.#text.slice(length);
    this.#line += lineBreaks(taken);
    return taken;
  }
}

function lineBreaks(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count += 1;
  return count;
}

function clientCommand(command: string, line: number): DumpProblem {
  return new DumpProblem(
    `${command.trim()} is a command of the mariadb client, and an import runs only SQL. Remove it, or check that this is a dump`,
    line,
  );
}
