/**
 * Tracks which session variables can be restored. A literal, or a value built from literals, is the same the next time.
 * A value that came from a table, the clock or a routine may not be, so it counts as lost. Pure.
 */

import { leadingTokens, type LeadingToken } from '@holdfast/mariadb/sql';
import { leadingWords, setsSession } from '../sql/allowed-statement.ts';
import type { Statement } from '../files/migration-set.ts';

/** Deterministic functions. */
const sureFunctions = new Set([
  'COALESCE',
  'CONCAT',
  'CONCAT_WS',
  'IF',
  'IFNULL',
  'LOWER',
  'REPLACE',
  'UPPER',
]);
const changing =
  /^(?:SELECT|NEXT|PREVIOUS|CURRENT_\w+|LOCALTIME\w*|UTC_\w+|TIMESTAMP|IDENTITY|\w*INSERT_ID|RAND_SEED\d)$/;
const userVariable = /(?<![\w@`'"])@([`'"]?)([\w$.]+)\1/g;
const selectedInto = /\bINTO\s+@[^\s,]+(?:\s*,\s*@[^\s,]+)*/gi;

/** Maps each lost variable to the index of the statement that set it, in statement order. */
type Lost = Map<string, number>;

/** Tracks the variables that a file's statements set. */
export class SessionVariables {
  /** User variables, as lower-case `@name`. */
  readonly #lostUser: Lost = new Map();
  /** System variables, in upper case. */
  readonly #lostSystem: Lost = new Map();

  /**
   * Call it for every statement that has run.
   * @returns whether the statement must be rerun to restore its variables
   */
  ran({ sql, repeatable, index }: Statement): boolean {
    if (setsSession(sql)) {
      const settings = settingsOf(sql);
      const isSame = repeatable || !settings.some(({ value }) => this.#isOther(value));
      for (const { name } of settings) this.#mark(name, isSame, index);
      return isSame;
    }
    const names = assignedInside(sql);
    const isSame = repeatable && leadingWords(sql, 1)[0] === 'SELECT';
    for (const name of names) this.#mark(name, isSame, index);
    return isSame && names.length > 0;
  }

  /** Returns whether all variables in the text can be restored. */
  knows(sql: string): boolean {
    return !namesIn(sql).some((name) => this.#lostUser.has(name));
  }

  /** Returns the index of the first statement that set a lost variable which this statement uses. */
  lostSince({ sql }: Statement): number | undefined {
    if (this.#lostUser.size + this.#lostSystem.size === 0) return undefined;
    const since = setsSession(sql)
      ? settingsOf(sql).flatMap(({ value }) => value.flatMap(({ text }) => this.#since(text) ?? []))
      : this.#usedBy(sql);
    return since.length === 0 ? undefined : Math.min(...since);
  }

  /** Every statement depends on the system variables, and a routine may read any user variable. */
  #usedBy(sql: string): number[] {
    const runsOthers = ['BEGIN', 'CALL', 'EXECUTE'].includes(leadingWords(sql, 1)[0] ?? '');
    const ofUsers = runsOthers
      ? firstOf(this.#lostUser)
      : namesIn(sql.replaceAll(selectedInto, '')).flatMap((name) => this.#since(name) ?? []);
    return [...firstOf(this.#lostSystem), ...ofUsers];
  }

  #since(name: string): number | undefined {
    return this.#lostOf(name).get(name);
  }

  #lostOf(name: string): Lost {
    return name.startsWith('@') ? this.#lostUser : this.#lostSystem;
  }

  #mark(name: string, isSame: boolean, index: number): void {
    const lost = this.#lostOf(name);
    // Deleting first moves a reassigned variable to the end of the map.
    lost.delete(name);
    if (!isSame) lost.set(name, index);
  }

  #isOther(value: readonly Word[]): boolean {
    return value.some(
      ({ kind, text }, at) =>
        this.#since(text) !== undefined ||
        (kind === 'word' &&
          (changing.test(text) || (value[at + 1]?.text === '(' && !sureFunctions.has(text)))),
    );
  }
}

/** Returns the lowest index as a list, which is empty if nothing is lost. */
function firstOf(lost: Lost): number[] {
  const { value } = lost.values().next();
  return value === undefined ? [] : [value];
}

/** Returns the user variables as `@name`. A match inside a string counts too, since a false positive is harmless. */
function namesIn(sql: string): string[] {
  return [...sql.matchAll(userVariable)].map(([, , name = '']) => `@${name.toLowerCase()}`);
}

/** Returns the variables that a statement other than SET may assign. */
function assignedInside(sql: string): string[] {
  const isWhole = /:=/.test(sql) || ['BEGIN', 'CALL'].includes(leadingWords(sql, 1)[0] ?? '');
  return isWhole ? namesIn(sql) : (sql.match(selectedInto) ?? []).flatMap(namesIn);
}

interface Word {
  readonly kind: LeadingToken['kind'];
  /** The text in upper case, or lower-case `@name` for a user variable. */
  readonly text: string;
}

interface Setting {
  readonly name: string;
  readonly value: readonly Word[];
}

/** Splits a SET into its assignments. `SET NAMES x` and `SET ROLE x` assign NAMES and ROLE. */
function settingsOf(sql: string): Setting[] {
  const settings: Word[][] = [[]];
  let depth = 0;
  for (const word of wordsOf(sql).slice(1)) {
    if (word.text === '(') depth += 1;
    else if (word.text === ')') depth -= 1;
    if (word.text === ',' && depth === 0) settings.push([]);
    else settings.at(-1)?.push(word);
  }
  return settings.map((words): Setting => {
    const equals = words.findIndex(({ text }) => text === '=');
    const named = words.slice(0, equals === -1 ? 1 : equals).filter(({ text }) => text !== ':');
    return { name: named.at(-1)?.text ?? '', value: words.slice(equals === -1 ? 1 : equals + 1) };
  });
}

/** Returns a statement's tokens, with each user variable as one token. */
function wordsOf(sql: string): Word[] {
  const words: Word[] = [];
  let end = 0;
  for (const { kind, text, start } of leadingTokens(sql, Number.POSITIVE_INFINITY)) {
    if (start < end) continue;
    userVariable.lastIndex = start;
    const found = text === '@' && sql[start - 1] !== '@' ? userVariable.exec(sql) : null;
    if (found?.index === start) {
      words.push({ kind: 'quoted', text: `@${(found[2] ?? '').toLowerCase()}` });
      end = userVariable.lastIndex;
    } else words.push({ kind, text: kind === 'quoted' ? '?' : text.toUpperCase() });
  }
  userVariable.lastIndex = 0;
  return words;
}
