/** Notices a dump that was cut off between two statements, by the ending that the tool which wrote it would have added. Pure. */
import { DumpProblem } from './dump-problem.ts';
import { listItems, shapeOf, type Word } from './sql-words.ts';

/** Most tools save these at the start and restore them at the very end, as mysqldump does. */
const SAVED = /^@ OLD_(CHARACTER_SET_CLIENT|SQL_MODE) (?:: )?=/;
const RESTORED = /=.* @ OLD_(\w+)/;

/** The tools that do not. `end` matches a comment, or the shape of an assignment. */
const TOOLS = [
  {
    name: 'Adminer',
    start: /^-- Admin(?:er|erEvo|Neo) \d.* dump\b/,
    end: /^-- \d{4}-\d\d-\d\d \d\d:\d\d/,
    ending: '-- 2000-01-01 00:00:00',
  },
  {
    name: 'Navicat',
    start: /^\/\*\s+Navicat Premium /,
    end: /^FOREIGN_KEY_CHECKS = 1$/,
    ending: 'SET FOREIGN_KEY_CHECKS = 1;',
  },
] as const;

export class DumpEnding {
  /** What has begun and not ended, by the name of the setting or the tool. */
  readonly #open = new Map<string, { readonly reason: string; readonly ending: string }>();
  #hasEnded = false;

  readComment(comment: string, line: number): void {
    for (const { name, start, ending } of TOOLS)
      if (start.test(comment))
        this.#open.set(name, {
          reason: `line ${line} begins an export of ${name}, whose last line is missing`,
          ending,
        });
    this.#close(TOOLS.find(({ end }) => end.test(comment))?.name);
  }

  /** @param words those after SET */
  readSettings(words: readonly Word[], line: number): void {
    for (const shape of listItems(words).map(shapeOf)) {
      const [, name] = SAVED.exec(shape) ?? [];
      const reason = `line ${line} saves a setting that a complete dump restores at its end`;
      if (name !== undefined) this.#open.set(name, { reason, ending: `SET ${name} = @OLD_${name};` });
      this.#close(RESTORED.exec(shape)?.[1] ?? TOOLS.find(({ end }) => end.test(shape))?.name);
    }
  }

  /**
   * @returns false if the file has no ending by which to tell
   * @throws DumpProblem if it is cut off
   */
  isComplete(): boolean {
    const open = [...this.#open.values()];
    if (open[0] === undefined) return this.#hasEnded;
    throw new DumpProblem(
      `the file is cut off: ${open[0].reason}. Copy or create it again. ` +
        `If you shortened it on purpose, add this at its end: ${open
          .map(({ ending }) => ending)
          .toReversed()
          .join(' ')}`,
    );
  }

  #close(name = ''): void {
    if (this.#open.delete(name)) this.#hasEnded = true;
  }
}
