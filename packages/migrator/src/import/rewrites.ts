/** The changes that make another server's definitions work here. They match words, so they never touch a string's content. Pure. */
import { quotedName } from '@holdfast/mariadb/sql';
import { nearestCollation } from './mysql/collations.ts';
import { replacing, shapeBefore, shapeOf, type Edit, type Word } from './sql-words.ts';

/** Returns the words of the DEFINER clause. Its account does not exist here, and only an administrator may name another. */
export function definerWords(words: readonly Word[]): Word[] {
  const head = /^(?:CREATE|ALTER)(?: OR REPLACE)?(?: ALGORITHM = \w+)?(?= DEFINER = )/;
  const start = head.exec(shapeOf(words.slice(0, 10)))?.[0].split(' ').length;
  if (start === undefined) return [];
  const next = /^(?:SQL|VIEW|TRIGGER|PROCEDURE|FUNCTION|AGGREGATE|EVENT|PACKAGE)$/;
  const end = words.findIndex(({ key }, index) => index > start + 2 && next.test(key));
  return words.slice(start, Math.max(start, end));
}

/** Replaces the collations that the server lacks, and reports each replacement. */
export function collationEdits(
  words: readonly Word[],
  known: ReadonlySet<string>,
  report: (from: string, to: string) => void,
): Edit[] {
  return words.flatMap((word, index) => {
    const nearest = nearestCollation(word.value, known);
    if (nearest === undefined || !/\b(?:COLLATE(?: =)?|COLLATION_\w+ =)$/.test(shapeBefore(words, index)))
      return [];
    report(word.value, nearest);
    return [replacing(word, nearest)];
  });
}

/** Converts a table that keeps its own rows to InnoDB, and removes the options that InnoDB rejects. */
export function innodbEdits(words: readonly Word[]): Edit[] {
  const options = words.slice(words.findIndex(({ key }) => key === '(') + 1);
  let depth = options.length === words.length ? 0 : 1;
  const outside = options.filter(({ key }) => {
    if (key === '(') depth += 1;
    if (key === ')') depth -= 1;
    return depth === 0;
  });
  const engine = outside.find(
    ({ value }, index) =>
      /^(?:MyISAM|Aria|MEMORY|HEAP|CSV|ARCHIVE)$/i.test(value) &&
      /\bENGINE(?: =)?$/.test(shapeBefore(outside, index)),
  );
  if (engine === undefined) return [];
  const rejected = outside.flatMap((_, index) => {
    const option = outside.slice(index, index + 3);
    return /^(?:ROW_FORMAT|PAGE_CHECKSUM|TRANSACTIONAL) = /.test(shapeOf(option)) ? option : [];
  });
  return [replacing(engine, 'InnoDB'), ...rejected.map((word) => replacing(word))];
}

/** Names the collation wherever only the character set `utf8mb4` is named, because MariaDB has another default for it than MySQL 8. */
export function impliedCollationEdits(
  words: readonly Word[],
  collation: string,
  onConversion: () => void,
): Edit[] {
  return words.flatMap(({ key }, index) => {
    const before = key === 'UTF8MB4' ? shapeBefore(words, index) : '';
    if (!/\b(?:CHARSET|CHARACTER SET|USING)$/.test(before)) return [];
    // A view forgets a collation inside CAST, and CONVERT has no place for one.
    const isConversion = /\b(?:AS CHAR\b|USING$)/.test(before) && words[index + 1]?.key === ')';
    const [last, next] = words.slice(index + Number(isConversion), index + 3);
    if (last === undefined || /^(?:COLLATE|BINARY)$/.test(next?.key ?? '')) return [];
    // An explicit collation takes precedence over that of a column, and MySQL's implied one did not.
    if (isConversion) onConversion();
    return [replacing(last, `${last.value} COLLATE ${collation} `)];
  });
}

export interface DatabaseRename {
  readonly from: readonly (string | undefined)[];
  readonly to: string;
  /** The objects that the dump has created so far. */
  readonly objects: ReadonlySet<string>;
}

/** After these words comes the name of a table, sequence or routine, and never that of a column. */
const BEFORE_OBJECT =
  /\b(?:(?:FROM|JOIN|STRAIGHT_JOIN|NEXTVAL|LASTVAL|SETVAL)(?: \()*|INTO|TABLES?|(?<!KEY )UPDATE|IGNORE|INSERT|REPLACE|TRUNCATE|EXISTS|REFERENCES|VIEW|TRIGGER|PROCEDURE|FUNCTION|EVENT|SEQUENCE|CALL|VALUE FOR|(?:INSERT|UPDATE|DELETE|INDEX \S+) ON|RENAME(?: TO)?)$/;

/**
 * Renames the database in qualified names. `shop.x` is either an object of the database `shop`, or a column of a table or
 * alias with that name, so the words around it decide.
 */
export function qualifierEdits(words: readonly Word[], { from, to, objects }: DatabaseRename): Edit[] {
  const isTableList = /^(?:DROP|RENAME|TRUNCATE)$/.test(words[0]?.key ?? '');
  return words.flatMap((word, index) => {
    const name = words[index + 2];
    if (!from.includes(word.value) || words[index + 1]?.key !== '.' || name === undefined) return [];
    const before = shapeBefore(words, index);
    const signs = [
      isTableList,
      BEFORE_OBJECT.test(before),
      /^[.(]$/.test(shapeOf(words.slice(index + 3, index + 4))),
      objects.has(name.value) && !objects.has(word.value),
    ];
    if (!signs.includes(true) || /[.@]$/.test(before)) return [];
    // A routine keeps its text, so the quoting stays as it was, and the schema's fingerprint with it.
    return [replacing(word, word.key !== '?' && /^\w+$/.test(to) ? to : quotedName(to))];
  });
}
