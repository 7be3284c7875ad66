/** Decides which of a dump's SET statements reach the server. Pure. */
import { DumpProblem } from './dump-problem.ts';
import { listItems, replacing, shapeOf, type Edit, type Word } from './sql-words.ts';

/**
 * Global settings and GTID positions belong to the old server. Without the binary log the replicas would miss the import,
 * and without unique checks the server could accept rows that are duplicates under a replaced collation.
 */
const IGNORED =
  /^(?:@ @ )?(?:(?:GLOBAL|PERSIST|PERSIST_ONLY) |(?:(?:SESSION|LOCAL) (?:\. )?)?(?:SQL_LOG_BIN|GTID_\w+|WSREP_\w+|AUTOCOMMIT|UNIQUE_CHECKS) )/;

/** In these character sets the second byte of a character can be a backslash, which the splitter would misread. */
const AMBIGUOUS = /^(?:big5|cp932|gbk|gb18030|sjis)$/i;

/**
 * @param words those after SET
 * @returns the assignments that should run
 * @throws DumpProblem
 */
export function acceptedSettings(words: readonly Word[], line: number): Word[][] {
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
export function fullUtf8Edits(assignment: readonly Word[]): Edit[] {
  if (!/^(?:NAMES|CHARSET|CHARACTER SET) /.test(shapeOf(assignment))) return [];
  const partial = /^utf8(?:mb3)?(?=_|$)/i;
  return assignment
    .filter(({ value }) => partial.test(value))
    .map((word) => replacing(word, word.value.replace(partial, 'utf8mb4')));
}
