/** Asks a replica what in the schema keeps an account's reads on the primary. The account's sessions share the answer. */
import { defaults, storedCode, unlimited } from '../moving/server-catalog.ts';
import type { Route } from '../routing/route-table.ts';
import type { ServerConnection } from '../server-connection.ts';
import type { StoredCode } from '../state/stored-code.ts';
import { valuesSql, type Defaults } from '../state/system-variables.ts';
import { UnspreadTables } from './unspread-tables.ts';

export interface Catalog {
  readonly tables: UnspreadTables;
  readonly storedCode: StoredCode;
  readonly defaults: Defaults;
}

/** The replica is asked this often whether its schema has changed, and this often for all of it anyway. In ms. */
const AGE = { checked: 1_000, read: 60_000 } as const;

const SCHEMA_CHANGES = valuesSql([
  `(SELECT SUM(VARIABLE_VALUE) FROM information_schema.GLOBAL_STATUS
    WHERE VARIABLE_NAME RLIKE _latin1'^COM_(CREATE|ALTER|DROP|RENAME)_(TABLE|VIEW|SEQUENCE|FUNCTION|PROCEDURE|TRIGGER)$')`,
]);
const OWN_SCHEMAS =
  "TABLE_SCHEMA NOT IN (_latin1'information_schema', _latin1'performance_schema', _latin1'mysql', _latin1'sys')";
const TABLES = `SELECT CAST(TABLE_NAME AS BINARY) FROM information_schema.TABLES
  WHERE ${OWN_SCHEMAS} AND (TABLE_TYPE = _latin1'SEQUENCE' OR ENGINE <> _latin1'InnoDB')`;
const VIEWS = `SELECT CAST(TABLE_NAME AS BINARY), CAST(VIEW_DEFINITION AS BINARY) FROM information_schema.VIEWS WHERE ${OWN_SCHEMAS}`;

interface Answer {
  readonly catalog: Catalog;
  readonly readAt: number;
  /** The server's count of schema changes. It includes one that is still running, so a catalog is kept only once the count has rested. */
  readonly changes: string;
  readonly hasRested: boolean;
}

type WithConnection = <T>(work: (server: ServerConnection) => Promise<T>) => Promise<T>;

export class ReplicaCatalog {
  readonly #clock: () => number;
  #questions = new WeakMap<Route, { readonly answer: Promise<Answer>; until: number }>();
  #latest: Answer | undefined;

  constructor(clock: () => number) {
    this.#clock = clock;
  }

  /** The last answer of any replica, which saves most harmful statements the way there. */
  get latest(): Catalog | undefined {
    const answer = this.#latest;
    return answer !== undefined && this.#clock() - answer.readAt < AGE.read ? answer.catalog : undefined;
  }

  /** Called after a session of this proxy may have changed the schema. */
  forget(): void {
    this.#questions = new WeakMap();
    this.#latest = undefined;
  }

  /**
   * It uses a connection of its own, because a session's has the results of its last read.
   * @param route a replica that has passed the read barrier
   * @throws ServerError, and ServerLost
   */
  async of(route: Route, withConnection: WithConnection): Promise<Catalog> {
    let question = this.#questions.get(route);
    if (question === undefined || this.#clock() >= question.until) {
      const earlier = question?.answer;
      const answer = withConnection((server) => this.#ask(server, earlier));
      const next = { answer, until: Infinity };
      next.answer.then(
        () => (next.until = this.#clock() + AGE.checked),
        () => (next.until = 0),
      );
      question = next;
      this.#questions.set(route, next);
    }
    this.#latest = await question.answer;
    return this.#latest.catalog;
  }

  async #ask(server: ServerConnection, earlier: Promise<Answer> | undefined): Promise<Answer> {
    const last = await earlier?.catch(() => undefined);
    const [count] = await server.row(unlimited(SCHEMA_CHANGES));
    const changes = `${server.route.update?.run} ${server.route.update?.turn} ${count}`;
    const hasRested = last?.changes === changes;
    if (hasRested && last.hasRested && this.#clock() - last.readAt < AGE.read / 2) return last;
    return { catalog: await readCatalog(server), readAt: this.#clock(), changes, hasRested };
  }
}

async function readCatalog(server: ServerConnection): Promise<Catalog> {
  const tables = await server.rows(unlimited(TABLES));
  const views = await server.rows(unlimited(VIEWS));
  return {
    tables: new UnspreadTables(
      tables.map(([name]) => name ?? ''),
      views.map(([name, definition]) => ({ name: name ?? '', definition: definition ?? '' })),
    ),
    storedCode: await storedCode.of(server),
    defaults: await defaults.of(server),
  };
}
