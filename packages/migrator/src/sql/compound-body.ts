/**
 * Tracks whether the splitter is inside the body of a routine, trigger or event, where a semicolon ends only an inner
 * statement. It just counts BEGIN, CASE and END. If it gets a body wrong, the next statement starts with an inner
 * keyword, which is reported.
 */

/** Keywords that cannot start a statement. Finding one there means that a compound statement was cut in two. */
const innerWords = new Set([
  'END',
  'ELSE',
  'ELSEIF',
  'ELSIF',
  'UNTIL',
  'WHEN',
  'DECLARE',
  'EXCEPTION',
  'PROCEDURE',
  'FUNCTION',
  'RETURN',
  'LEAVE',
  'ITERATE',
  'FETCH',
]);

/** Returns whether a statement that starts with this upper-case word is the remainder of another. */
export function isInnerWord(word: string): boolean {
  return innerWords.has(word);
}

/** Matches the tokens before a body, with `?` for each quoted token. */
const head =
  /^(?:BEGIN NOT ATOMIC|(?:CREATE(?: OR REPLACE)?|ALTER)(?: DEFINER = [?\w$]+(?: \?)*(?: @ [?\w$]+(?: \?)*| \( \))?)?(?: AGGREGATE)? (?:PROCEDURE|FUNCTION|TRIGGER|EVENT|PACKAGE))$/;
const headStarts = new Set(['BEGIN', 'CREATE', 'ALTER']);
/**
 * The longest header, such as CREATE OR REPLACE DEFINER = user @ host AGGREGATE FUNCTION, has fewer tokens than this.
 */
const headLength = 16;
/** After END, these keywords close a block that was not counted when it opened. */
const uncounted = new Set(['IF', 'LOOP', 'WHILE', 'REPEAT', 'FOR']);

export class CompoundBody {
  #head: string[] | undefined = [];
  #isCompound = false;
  #depth = 0;
  #previous = '';

  /** Whether a body is open, so that a semicolon does not end the statement. */
  get isOpen(): boolean {
    return this.#depth > 0;
  }

  /** Whether further tokens can change `isOpen`. */
  get isFollowed(): boolean {
    return this.#isCompound || this.#head !== undefined;
  }

  /** Takes the next token: an upper-case word, a symbol, or `?` for a quoted token. */
  follow(symbol: string): void {
    const before = this.#previous;
    this.#previous = symbol;
    if (this.#isCompound) this.#count(symbol, before);
    else this.#readHead(symbol);
  }

  #readHead(symbol: string): void {
    const words = this.#head;
    if (!words) return;
    words.push(symbol);
    if (head.test(words.join(' '))) {
      this.#isCompound = true;
      if (words[0] === 'BEGIN') this.#depth = 1;
    } else if (words.length >= headLength || !headStarts.has(words[0] ?? '')) {
      this.#head = undefined;
    }
  }

  #count(symbol: string, before: string): void {
    if (before === '.') return;
    if (before === 'END') {
      if (uncounted.has(symbol)) this.#depth += 1;
      if (symbol === 'CASE') return;
    }
    if (symbol === 'BEGIN' || symbol === 'CASE') this.#depth += 1;
    else if (symbol === 'END') this.#depth = Math.max(0, this.#depth - 1);
  }
}
