/** Decides which of a dump's SET statements reach the server, and notices a dump that lacks its last ones. Pure. */
import { DumpProblem } from './dump-problem.ts';
import { listItems, shapeOf, type Word } from './sql-words.ts';

/**
 * Global settings and GTID positions belong to the old server. Without the binary log the replicas would miss the import,
 * and without unique checks the server could accept rows that are duplicates under a replaced collation.
 */
const IGNORED =
  /^(?:@ @ )?(?:(?:GLOBAL|PERSIST|PERSIST_ONLY) |(?:(?:SESSION|LOCAL) (?:\. )?)?(?:SQL_LOG_BIN|GTID_\w+|WSREP_\w+|AUTOCOMMIT|UNIQUE_CHECKS) )/;

/** Dump tools save these at the start and restore them at the very end. */
const SAVED = /^@ OLD_(CHARACTER_SET_CLIENT|SQL_MODE) (?:: )?=/;
const RESTORED = /=.* @ OLD_(\w+)/;

/** In these character sets the second byte of a character can be a backslash, which the splitter would misread. */
const AMBIGUOUS = /^(?:big5|cp932|gbk|gb18030|sjis)$/i;

export class DumpSettings {
  /** The line in which each setting was saved. */
  readonly #saved = new Map<string, number>();

  /**
   * @param words those after SET
   * @returns the assignments that should run
   * @throws DumpProblem
   */
  accepted(words: readonly Word[], line: number): Word[][] {
    return listItems(words).filter((assignment) => {
      const shape = shapeOf(assignment);
      const [, saved] = SAVED.exec(shape) ?? [];
      if (saved !== undefined) this.#saved.set(saved, line);
      this.#saved.delete(RESTORED.exec(shape)?.[1] ?? '');
      const charset = assignment.find(({ value }) => AMBIGUOUS.test(value));
      if (charset !== undefined && /^(?:NAMES|CHAR)/.test(shape))
        throw new DumpProblem(
          `a dump in ${charset.value} is not supported. Dump again with --default-character-set=utf8mb4`,
          line,
        );
      return !IGNORED.test(shape);
    });
  }

  /** @throws DumpProblem if the file was cut off between two statements */
  requireRestored(): void {
    for (const [name, line] of this.#saved)
      throw new DumpProblem(
        `the file is cut off: line ${line} saves a setting that a complete dump restores at its end. Copy or create it again. ` +
          `If you shortened it on purpose, add this at its end: SET ${name} = @OLD_${name};`,
      );
  }
}
