/** Splits an ALTER TABLE into its individual changes, so that each can be examined alone. Pure. */

import { leadingTokens } from '@holdfast/mariadb/sql';
import { bareStatement } from '../../sql/altered-table.ts';

export interface AlterParts {
  /** The text before the changes, such as `ALTER TABLE shops`. */
  readonly head: string;
  /** The changes, such as `ADD mark INT`, without the ALGORITHM and LOCK clauses. */
  readonly parts: readonly string[];
}

const mannerOnly = /^(?:ALGORITHM|LOCK)\b/i;

/** Returns undefined for any other statement. */
export function alterParts(sql: string): AlterParts | undefined {
  const bare = bareStatement(sql);
  const tokens = leadingTokens(bare, Number.POSITIVE_INFINITY);
  const words = tokens.map(({ kind, text }) => (kind === 'quoted' ? '?' : text.toUpperCase()));
  if (words[0] !== 'ALTER') return undefined;
  const at = words.indexOf('TABLE');
  if (at === -1 || at > 3) return undefined;
  const first = tokens[behindName(words, at + 1)];
  if (!first) return undefined;
  const commas = topCommas(words.slice(tokens.indexOf(first))).map(
    (index) => tokens[index + tokens.indexOf(first)]?.start ?? bare.length,
  );
  const begins = [first.start, ...commas.map((comma) => comma + 1)];
  const parts = begins.map((begin, index) => bare.slice(begin, commas[index]).trim());
  return {
    head: bare.slice(0, first.start).trim(),
    parts: parts.filter((part) => part !== '' && !mannerOnly.test(part)),
  };
}

/** Returns the index of the first change, after the table name and any WAIT clause. */
function behindName(words: readonly string[], from: number): number {
  let at = words[from] === 'IF' ? from + 2 : from;
  at += words[at + 1] === '.' ? 3 : 1;
  if (words[at] === 'NOWAIT') return at + 1;
  return words[at] === 'WAIT' ? at + 2 : at;
}

function topCommas(words: readonly string[]): number[] {
  let depth = 0;
  return words.flatMap((word, index) => {
    if (word === '(') depth += 1;
    if (word === ')') depth -= 1;
    return word === ',' && depth === 0 ? [index] : [];
  });
}
