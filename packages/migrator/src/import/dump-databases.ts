/** Follows which database each part of a dump belongs to, and selects one. Names are byte strings. Pure. */
import { listed } from '@holdfast/base/text';
import { isFreeDatabaseName } from '@holdfast/mariadb/options';
import { toText } from './byte-string.ts';
import { DumpProblem } from './dump-problem.ts';

/** The header of mariadb-dump and mysqldump, and that of phpMyAdmin. */
const HEADER = /^-- (?:Host: .*\sDatabase: (\S.*?)|Database: `(.+)`)\s*$/;

export class DumpDatabases {
  /** The database that the dump has named last. */
  current: string | undefined;
  readonly #requested: string | undefined;
  readonly #found = new Set<string>();

  constructor(requested: string | undefined) {
    this.#requested = requested;
  }

  readComment(comment: string): void {
    const [, plain, inQuotes] = HEADER.exec(comment) ?? [];
    this.current = plain ?? inQuotes ?? this.current;
  }

  /**
   * Returns whether a statement on this database is imported. Those on system databases never are.
   * @throws DumpProblem at the second database, unless one was requested
   */
  includes(database: string | undefined, line: number): boolean {
    if (database === undefined) return this.#requested === undefined;
    if (!isFreeDatabaseName(database)) return false;
    this.#found.add(database);
    if (this.#requested !== undefined) return database === this.#requested;
    if (this.#found.size === 1) return true;
    throw new DumpProblem(
      `the dump has several databases, among them ${this.#names()}. Choose one with --database NAME`,
      line,
    );
  }

  /** @throws DumpProblem if the dump did not have the requested database */
  requireFound(): void {
    if (this.#requested === undefined || this.#found.has(this.#requested)) return;
    throw new DumpProblem(
      `the dump has no database "${toText(this.#requested)}". ` +
        (this.#found.size === 0
          ? 'It names none, so leave out --database, or write --into in its place'
          : `It has ${this.#names()}`),
    );
  }

  #names(): string {
    return listed([...this.#found].map(toText));
  }
}
