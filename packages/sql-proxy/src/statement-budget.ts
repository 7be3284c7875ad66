/**
 * `max_prepared_stmt_count` is one limit for a whole server. So a service may hold only as many prepared statements as are still free
 * there, which always leaves some for the others. Several instances' proxies divide that by their numbers of connections.
 */
import { unlimited } from './moving/server-catalog.ts';
import { tooManyStatements } from './proxy-errors.ts';
import type { ServerConnection } from './server-connection.ts';
import { valuesSql } from './state/system-variables.ts';

/** An account sees its own connections. */
const USE = valuesSql([
  "@@max_prepared_stmt_count - (SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = _latin1'PREPARED_STMT_COUNT')",
  '(SELECT COUNT(*) FROM information_schema.PROCESSLIST)',
]);
/** With fewer statements than this, the server is not asked. */
const ALWAYS_ALLOWED = 256;
/** A service may take this part of what is left of its share before the server is asked again. */
const STEP = 1 / 8;

interface Holder {
  readonly login: { readonly user: string };
  readonly label: { readonly service: string } | undefined;
  readonly server: ServerConnection | undefined;
  readonly state: { readonly statements: { readonly size: number } };
}

export class StatementBudget {
  readonly #sessions: () => readonly Holder[];
  /** By service, how many more statements it may prepare without a check. */
  readonly #allowed = new Map<string, number>();

  constructor(sessions: () => readonly Holder[]) {
    this.#sessions = sessions;
  }

  /** Counts a prepare. If this returns false, it may be sent only after `check`. */
  take(session: Holder): boolean {
    const service = serviceOf(session);
    const allowed = this.#allowed.get(service) ?? 0;
    const left = allowed > 0 ? allowed : ALWAYS_ALLOWED - this.#use(session).held;
    this.#allowed.set(service, left - 1);
    return left > 0;
  }

  /** @throws ServerError if the service has used up its share */
  async check(session: Holder, server: ServerConnection): Promise<void> {
    const [text] = await server.row(unlimited(USE));
    const [free = 0, allConnections = 1] = text?.split('\0').map(Number) ?? [];
    const { held, connections } = this.#use(session);
    const left = free * Math.min(1, connections / allConnections) - held;
    if (left <= 0) throw tooManyStatements(held);
    this.#allowed.set(serviceOf(session), Math.floor(left * STEP));
  }

  /** Returns the statements of the session's service on its server, and this proxy's connections of its account there. */
  #use(session: Holder): { held: number; connections: number } {
    const beside = this.#sessions().filter(
      ({ login, server }) => login.user === session.login.user && server?.route === session.server?.route,
    );
    const own = beside.filter((one) => serviceOf(one) === serviceOf(session));
    return {
      held: own.reduce((sum, { state }) => sum + state.statements.size, 0),
      connections: beside.length,
    };
  }
}

function serviceOf({ label, login }: Holder): string {
  return label?.service ?? login.user;
}
