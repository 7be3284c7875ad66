/**
 * Splits an SQL file into statements like the `mariadb` client: at the delimiter, which DELIMITER changes, but not
 * inside strings, quoted names or comments. Unlike the client, it keeps the BEGIN ... END body of a routine, trigger or
 * event whole even without DELIMITER, and likewise an executable comment. It does not interpret statements. Comments
 * before a statement are dropped, so they may be edited, and comments inside it are part of it.
 */

import { plainEnd, tokenAt, usualEscapes, type Token } from '@holdfast/mariadb/sql';
import { CompoundBody, isInnerWord } from './compound-body.ts';
import { escapesAfter } from './sql-mode.ts';

export interface SplitStatement {
  readonly sql: string;
  /** The 1-based line of its first character. */
  readonly line: number;
}

export interface SplitProblem {
  readonly line: number;
  readonly message: string;
  /** The text ends inside a string or comment, so it is not valid SQL for any tool. */
  readonly isCutOff?: true;
}

/** A comment that is a Holdfast directive. See directives.ts. */
export interface SplitDirective {
  /** The whole comment. */
  readonly text: string;
  readonly line: number;
  /** How many statements begin before it. */
  readonly after: number;
  /** Whether it is alone on its line, shares the line with something else, or is inside a statement. */
  readonly place: 'alone' | 'beside' | 'inside';
}

export interface SplitResult {
  readonly statements: readonly SplitStatement[];
  readonly problems: readonly SplitProblem[];
  readonly marks: readonly SplitDirective[];
}

/** Splits text with LF line endings. It never throws, and reports errors in `problems`. */
export function splitStatements(text: string): SplitResult {
  const splitter = new Splitter(text);
  splitter.run();
  return { statements: splitter.statements, problems: splitter.problems, marks: splitter.marks };
}

const delimiterCommand = /delimiter(?:[ \t]+([^\n]*))?(?=\n|$)/iy;
/** The client takes either quoted text or everything up to a space as the delimiter. */
const delimiterArgument = /^(?:'([^'\\]+)'|"([^"\\]+)"|`([^`\\]+)`|([^\s'"`\\][^\s\\]*)(?!\S))/;
const wordCharacter = /[\p{L}\p{N}_]/u;
const directiveComment = /^(?:--|#|\/\*)\s*holdfast\s*:/i;
const dashedLine = /--[^\n]*/y;

class Splitter {
  readonly statements: SplitStatement[] = [];
  readonly problems: SplitProblem[] = [];
  readonly marks: SplitDirective[] = [];
  readonly #text: string;
  #position = 0;
  #delimiter = ';';
  #escapes = usualEscapes;
  /** The start of the current statement, or undefined between statements. */
  #start: number | undefined;
  #inHint = false;
  #body = new CompoundBody();
  #line = 1;
  #lineCountedTo = 0;

  constructor(text: string) {
    this.#text = text;
  }

  run(): void {
    while (this.#position < this.#text.length) {
      if (this.#isPlain()) this.#position = plainEnd(this.#text, this.#position);
      if (!this.#takeDelimiterCommand() && !this.#takeDelimiter()) this.#take();
    }
    if (this.#inHint && this.#start !== undefined) {
      this.#cutOff(this.#start, 'the statement that begins here has an executable comment without an end');
    } else if (this.#body.isOpen && this.#start !== undefined) {
      this.#problem(this.#start, `BEGIN without END: ${useDelimiter}`);
    }
    this.#finish(this.#text.length);
  }

  /** Returns whether only the statement's end still matters, which is true for most of a data file. */
  #isPlain(): boolean {
    return this.#start !== undefined && this.#delimiter === ';' && !this.#body.isFollowed;
  }

  #takeDelimiterCommand(): boolean {
    if (
      this.#start !== undefined ||
      !/[dD]/.test(this.#text.charAt(this.#position)) ||
      !this.#isFirstOnLine(this.#position)
    )
      return false;
    delimiterCommand.lastIndex = this.#position;
    const match = delimiterCommand.exec(this.#text);
    if (!match) return false;
    const delimiterText = delimiterArgument
      .exec((match[1] ?? '').trim())
      ?.slice(1)
      .find(Boolean);
    if (delimiterText === undefined) {
      this.#problem(this.#position, 'DELIMITER needs characters other than a backslash, such as //');
    } else {
      this.#delimiter = delimiterText;
    }
    this.#position += match[0].length;
    return true;
  }

  #takeDelimiter(): boolean {
    const delimiter = this.#delimiter;
    if (!this.#text.startsWith(delimiter, this.#position) || this.#inHint || this.#body.isOpen) return false;
    const end = this.#position + delimiter.length;
    if (wordCharacter.test(delimiter.slice(-1)) && wordCharacter.test(this.#text.charAt(end))) return false;
    this.#finish(this.#position);
    this.#position = end;
    return true;
  }

  #take(): void {
    const from = this.#position;
    const token = this.#token(from);
    this.#position = token.end;
    if (token.open) this.#cutOff(from, `the ${openThings[token.kind] ?? 'text'} that begins here has no end`);
    if (token.kind === 'comment') this.#takeComment(from);
    if (token.kind === 'space' || token.kind === 'comment') return;
    this.#start ??= from;
    if (token.kind === 'hint-start') this.#inHint = true;
    else if (token.kind === 'comment-end') this.#inHint = false;
    else this.#follow(token, from);
  }

  #token(from: number): Token {
    // As in the client, `--` between statements starts a comment even without a following space.
    if (this.#start === undefined && this.#text.startsWith('--', from)) {
      dashedLine.lastIndex = from;
      dashedLine.test(this.#text);
      return { kind: 'comment', end: dashedLine.lastIndex };
    }
    const token = tokenAt(this.#text, from, this.#escapes);
    // Outside an executable comment, an asterisk before a slash is a multiplication followed by a comment.
    const isSymbol = token.kind === 'comment-end' && !this.#inHint;
    return isSymbol ? { kind: 'symbol', end: from + 1 } : token;
  }

  #takeComment(from: number): void {
    const text = this.#text.slice(from, this.#position);
    if (!directiveComment.test(text)) return;
    const isAlone = this.#isFirstOnLine(from) && this.#restOfLine().trim() === '';
    const place = this.#start === undefined ? (isAlone ? 'alone' : 'beside') : 'inside';
    this.marks.push({ text, line: this.#lineOf(from), after: this.statements.length, place });
  }

  #isFirstOnLine(position: number): boolean {
    const lineStart = this.#text.lastIndexOf('\n', position - 1) + 1;
    return position === 0 || this.#text.slice(lineStart, position).trim() === '';
  }

  #restOfLine(): string {
    const end = this.#text.indexOf('\n', this.#position);
    return this.#text.slice(this.#position, end === -1 ? undefined : end);
  }

  /** Tracks open bodies while the delimiter is a semicolon, which also ends the statements inside them. */
  #follow(token: Token, from: number): void {
    if (token.kind === 'symbol' && this.#text[from] === '\\' && !this.#inHint) this.#clientCommand(from);
    if (this.#delimiter !== ';' || !this.#body.isFollowed) return;
    const text = this.#text.slice(from, Math.min(token.end, from + longestWord));
    this.#body.follow(token.kind === 'quoted' ? '?' : text.toUpperCase());
  }

  #clientCommand(from: number): void {
    const letter = this.#text.charAt(from + 1);
    // \N is NULL.
    if (letter === 'N') return;
    const command = `\\${letter.trim()}`;
    this.#problem(
      from,
      `${command} is a command of the mariadb client: end the statement with its delimiter instead`,
    );
  }

  #finish(end: number): void {
    if (this.#start === undefined) return;
    const line = this.#lineOf(this.#start);
    const sql = withoutSpaceAtEnd(this.#text.slice(this.#start, end));
    const firstWord = /^\w+/.exec(sql)?.[0].toUpperCase() ?? '';
    if (isInnerWord(firstWord)) {
      this.problems.push({
        line,
        message: `${firstWord} belongs to the statement above it: ${useDelimiter}`,
      });
    } else if (firstWord === 'DELIMITER') {
      this.problems.push({ line, message: 'DELIMITER must be the first word on its line' });
    }
    this.statements.push({ sql, line });
    this.#escapes = escapesAfter(sql, this.#escapes) ?? this.#escapes;
    this.#start = undefined;
    this.#inHint = false;
    this.#body = new CompoundBody();
  }

  #problem(position: number, message: string): void {
    this.problems.push({ line: this.#lineOf(position), message });
  }

  #cutOff(position: number, message: string): void {
    this.problems.push({ line: this.#lineOf(position), message, isCutOff: true });
  }

  /** Counts lines incrementally, since positions almost always come in ascending order. */
  #lineOf(position: number): number {
    if (position < this.#lineCountedTo) {
      this.#line = 1;
      this.#lineCountedTo = 0;
    }
    for (
      let at = this.#text.indexOf('\n', this.#lineCountedTo);
      at !== -1 && at < position;
      at = this.#text.indexOf('\n', at + 1)
    ) {
      this.#line += 1;
      this.#lineCountedTo = at + 1;
    }
    return this.#line;
  }
}

function withoutSpaceAtEnd(sql: string): string {
  let end = sql.length;
  while (end > 0 && sql.charCodeAt(end - 1) <= 32) end -= 1;
  return sql.slice(0, end);
}

const useDelimiter =
  'put a line "DELIMITER //" before the whole statement, "//" after it, then "DELIMITER ;"';
const openThings: Partial<Record<Token['kind'], string>> = { comment: 'comment', quoted: 'quoted text' };
const longestWord = 16;
