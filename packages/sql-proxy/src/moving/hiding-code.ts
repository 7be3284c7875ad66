/**
 * Finds out whether any statement may leave state, through a function, trigger or view. Then every session that has run one is read when
 * it is idle. This has its own connection, so that the sessions of other schemas get no statement that their clients have not sent.
 */
import { withOwnConnection } from '../own-connection.ts';
import type { SessionHost, SessionView } from '../session-host.ts';
import { storedCode } from './server-catalog.ts';

/** An answer lasts for this many ms, or for this many times as long as it took. */
const LASTS = { least: 30_000, times: 200 } as const;

export class HidingCode {
  #answer = Promise.resolve(false);
  #until = 0;

  /** A wrong answer costs a read, or a connection after a crash. The next server is asked in any case. */
  exists(host: SessionHost, session: SessionView): Promise<boolean> {
    const start = host.clock();
    if (start < this.#until || session.server === undefined) return this.#answer;
    this.#until = Infinity;
    this.#answer = withOwnConnection(host, session, session.server.route, (server) => storedCode.of(server))
      .then(
        ({ implicit }) => implicit.has('state'),
        () => false,
      )
      .finally(
        () => (this.#until = host.clock() + Math.max(LASTS.least, LASTS.times * (host.clock() - start))),
      );
    return this.#answer;
  }
}
