/** Translates the clauses of MySQL's CREATE TABLE and ALTER TABLE that MariaDB lacks or spells differently. Pure. */
import { quotedName } from '@holdfast/mariadb/sql';
import { listItems, replacing, shapeOf, type Edit, type Word } from '../sql-words.ts';

/** Receives the end of a sentence about the table, as a byte string. */
type Report = (change: string) => void;

/** The words of one column, index or constraint, or of the table's options, without what is inside parentheses. */
type Item = readonly Word[];

const INDEX = /^(?:KEY|INDEX|UNIQUE|FULLTEXT|SPATIAL|PRIMARY|CONSTRAINT)$/;
const UNSUPPORTED =
  /SRID \d+|(?:SECONDARY_)?ENGINE_ATTRIBUTE(?: =)? \?|(?:ENCRYPTION|COMPRESSION|SECONDARY_ENGINE|AUTOEXTEND_SIZE) = \S+/;

/** @param words those after the table's name */
export function tableClauseEdits(words: readonly Word[], report: Report): Edit[] {
  return itemsOf(words).flatMap((item) =>
    [unsupportedEdits, checkEdits, generatedEdits, visibilityEdits].flatMap((edits) => edits(item, report)),
  );
}

function itemsOf(words: readonly Word[]): Item[] {
  const outer = outermost(words);
  const query = outer.findIndex(({ key }) => key === 'SELECT');
  const own = query === -1 ? outer : outer.slice(0, query);
  const [open, close, ...options] = own;
  if (open?.key === '(' && close !== undefined)
    return words[1]?.key === 'SELECT'
      ? []
      : [...listItems(words.slice(1, words.indexOf(close))).map(outermost), options];
  return listItems(own).map((item) =>
    item.slice(find(item, /^(?:(?:ADD|MODIFY)(?: COLUMN)?|CHANGE(?: COLUMN)? \S+)/).length),
  );
}

function outermost(words: readonly Word[]): Word[] {
  let depth = 0;
  return words.filter(({ key }) => (key === '(' ? depth++ : key === ')' ? --depth : depth) === 0);
}

/** Returns the words of each part of the item's shape that matches. */
function findAll(item: Item, { source }: RegExp): Word[][] {
  const shape = shapeOf(item);
  return [...shape.matchAll(new RegExp(`(?<=^| )(?:${source})(?= |$)`, 'g'))].map(({ 0: match, index }) => {
    const first = shape.slice(0, index).split(' ').length - 1;
    return item.slice(first, first + match.split(' ').length);
  });
}

function find(item: Item, pattern: RegExp): Word[] {
  return findAll(item, pattern)[0] ?? [];
}

function removing(words: readonly Word[]): Edit[] {
  return words.map((word) => replacing(word));
}

function unsupportedEdits(item: Item, report: Report): Edit[] {
  return findAll(item, UNSUPPORTED).flatMap((clause) => {
    const text = clause.map(({ value }) => value).join(' ');
    if (!/^ENCRYPTION = N$/i.test(text)) report(`${text} was left out, because MariaDB lacks it`);
    return removing(clause);
  });
}

/** MariaDB enforces every check. One that is always true keeps its name, which a later migration may drop. */
function checkEdits(item: Item, report: Report): Edit[] {
  const [, open, close, ...state] = find(item, /CHECK \( \)(?: NOT)? ENFORCED/);
  if (open === undefined || close === undefined || state.length === 1) return removing(state);
  const [, name] = find(item, /CONSTRAINT \S+ CHECK/);
  report(
    `${name ? `the check ${quotedName(name.value)}` : 'a check'} was NOT ENFORCED, so it was made always true`,
  );
  return [replacing(open, '(1 OR ('), replacing(close, '))'), ...removing(state)];
}

/** MariaDB allows neither NULL nor NOT NULL on a generated column. */
function generatedEdits(item: Item, report: Report): Edit[] {
  const clause = find(item, /(?<= AS \( \) .*)(?:NOT )?NULL/);
  const name = item[0];
  const last = item.at(-1);
  if (clause.length < 2 || name === undefined || last === undefined) return removing(clause);
  const column = quotedName(name.value);
  const canEndInCheck = find(item.slice(1), /CHECK|REFERENCES|FIRST|AFTER/).length === 0;
  report(`NOT NULL of the generated column ${column} ${canEndInCheck ? 'became a check' : 'was left out'}`);
  const check = { start: last.end, end: last.end, text: ` CHECK (${column} IS NOT NULL)` };
  return [...removing(clause), ...(canEndInCheck ? [check] : [])];
}

function visibilityEdits(item: Item, report: Report): Edit[] {
  const [first] = item;
  if (first === undefined || /^(?:DROP|RENAME|ALTER|ORDER|LIKE)$/.test(first.key)) return [];
  const isIndex = INDEX.test(first.key);
  // These words are not reserved, so they are also names.
  const [word] = find(
    item,
    isIndex
      ? /(?<=\) .*)(?<!(?:REFERENCES|\.) )(?:IN)?VISIBLE/
      : /(?<=\S \S+ )(?<!(?:AFTER|REFERENCES|DEFAULT|EXISTS|\.) )(?:IN)?VISIBLE/,
  );
  if (word === undefined) return [];
  if (word.key === 'VISIBLE') return removing([word]);
  if (isIndex) return [replacing(word, 'IGNORED')];
  if (find(item, /NOT NULL/).length === 0 || find(item, /DEFAULT|AUTO_INCREMENT|AS/).length > 0) return [];
  report(
    `the column ${quotedName(first.value)} became visible, because MariaDB hides only one that has a default`,
  );
  return removing([word]);
}
