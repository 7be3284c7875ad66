/** Selects the application's database among those that start-up scripts work on. Names are byte strings. Pure. */
import { listed, printable } from '@holdfast/base/text';
import { isFreeDatabaseName } from '@holdfast/mariadb/options';
import { toText } from './byte-string.ts';
import { DumpProblem } from './dump-problem.ts';

export class ScriptDatabases {
  /** The database that the script has named last. */
  current: string;
  /** The database in which the next file begins, if that is not the own one. */
  beginsIn: string | undefined;
  /** The names of what the scripts have created so far. */
  readonly objects: Set<string> = new Set();
  readonly #own: string;
  readonly #selected: string;

  /**
   * Scripts often create a second database for tests, or call the only one by another name than `own`.
   * @param withTables the databases in which the scripts create tables
   * @throws DumpProblem if it is unclear which of them is the application's
   */
  constructor(own: string, withTables: Iterable<string>, note: (text: string) => void) {
    const names = [...new Set(withTables)].filter(isFreeDatabaseName);
    const text = (some: readonly string[]): string => printable(listed(some.map(toText)));
    if (names.length > 1 && !names.includes(own))
      throw new DumpProblem(
        `the files create tables in ${text(names)}, and the application has one database, ${toText(own)}. Give the one that it uses that name in the files`,
      );
    this.current = own;
    this.#own = own;
    this.#selected = names.includes(own) ? own : (names[0] ?? own);
    const others = names.filter((name) => name !== this.#selected);
    if (others.length > 0)
      note(
        `Warning: the application has one database, ${toText(own)}, so the tables of ${text(others)} were left out.`,
      );
  }

  /** Each file has its own session. */
  begin(): this {
    this.current = this.beginsIn ?? this.#own;
    return this;
  }

  includes(database: string | undefined): boolean {
    return database === this.#selected;
  }

  /** @throws DumpProblem if the statement would drop something, because the import leaves it out */
  drop(database: string, line: number): void {
    if (this.includes(database) && this.objects.size > 0)
      throw new DumpProblem(
        'this drops what earlier statements have created. Remove either them or this one',
        line,
      );
  }

  /** The `mariadb` client ignores the header of a dump. */
  readComment(): void {}

  /** Scripts may create nothing but accounts. */
  requireFound(): void {}
}
