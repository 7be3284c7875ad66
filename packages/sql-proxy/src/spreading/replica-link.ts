/** A spreading session's second connection, which runs its reads on a replica. Its account can only read. */
import type { ClientConnection } from '../client-connection.ts';
import { reportedBy } from '../moving/keep-results.ts';
import { readValues } from '../moving/read-state.ts';
import { setValues } from '../moving/restore-state.ts';
import type { ServerError } from '../protocol/packets.ts';
import type { ClientCommand } from '../read-command.ts';
import { isFarewell, type ServerConnection } from '../server-connection.ts';
import type { Reported } from '../state/last-results.ts';
import type { SessionState } from '../state/session-state.ts';
import type { SettingsAt } from '../state/settings-log.ts';
import { differenceIn, type Defaults, type Literals } from '../state/system-variables.ts';
import { isServerSchema } from './harmless-reads.ts';

/** With `refused` and `lost`, the client has got nothing. */
export type ReadOutcome =
  | {
      readonly kind: 'answered';
      readonly hasFailed: boolean;
      readonly hasWarnings: boolean;
      readonly status: number;
    }
  | { readonly kind: 'refused' | 'lost' | 'broken' };

/** The client has asked for these errors, by a `KILL` or a time limit. The primary would not do better. */
const FINAL_ERRORS = new Set([1317, 1969]);
/** They decide whether the session may spread at all, or follow the server's options. */
const ALWAYS_COPIED = new Set(['time_zone', 'tx_isolation', 'sql_auto_is_null']);

export class ReplicaLink {
  readonly server: ServerConnection;
  #values: Literals = new Map();
  /** The point in the session's settings that `#values` are of. */
  #settings: SettingsAt | undefined;
  #isFit = false;
  #onLost = (): void => undefined;
  /** Whether a client's read is on the server now. */
  isRunning = false;

  constructor(server: ServerConnection, onLost: () => void) {
    this.server = server;
    server.onLost = () => {
      onLost();
      this.#onLost();
    };
  }

  /** Whether each statement of a transaction sees the same snapshot. */
  get keepsSnapshot(): boolean {
    return this.#values.get('tx_isolation')?.includes('REPEATABLE-READ') === true;
  }

  /** Whether the session's transactions cannot write. */
  get isReadOnly(): boolean {
    return this.#values.get('tx_read_only')?.includes('ON') === true;
  }

  /** Returns whether the session's settings hold here, or undefined if they have changed since they were copied. */
  isFitFor({ settings }: SessionState): boolean | undefined {
    return settings.endsAt(this.#settings) ? this.#isFit : undefined;
  }

  /**
   * Asks the primary for every variable that may differ from a new session's, sets those here, and reads them back. On the primary, that
   * changes only `ROW_COUNT()`, which the read replaces anyway.
   * @throws ServerError, and ServerLost
   */
  async copySettings(primary: ServerConnection, state: SessionState, defaults: Defaults): Promise<void> {
    const { named, settings } = state;
    const mayDiffer = (name: string): boolean =>
      named.has(name) || defaults.unsettled.has(name) || ALWAYS_COPIED.has(name) || this.#values.has(name);
    const names = [...defaults.values.keys()].filter((name) => name !== 'role' && mayDiffer(name));
    const wanted = await readValues(primary, names);
    if (differenceIn(wanted, this.#values) !== undefined) {
      this.#values = new Map([...wanted.keys()].map((name) => [name, '']));
      this.server.batch();
      const setting = setValues(this.server, wanted, defaults);
      this.#values = (await Promise.all([setting, readValues(this.server, names)]))[1];
    }
    const versions = await Promise.all(
      [primary, this.server].map(async (one) => (await one.greeting).version),
    );
    const isSame =
      differenceIn(wanted, this.#values) === undefined && String(versions[0]) === String(versions[1]);
    this.#isFit = isSame && allowsSpreading(wanted);
    this.#settings = settings.end;
  }

  /**
   * Runs a read, and passes its response on.
   * @param mayRefuse whether the primary can still run it if it fails at once
   */
  run(command: ClientCommand, client: ClientConnection, mayRefuse: boolean): Promise<ReadOutcome> {
    const { server } = this;
    const { promise, resolve } = Promise.withResolvers<ReadOutcome>();
    const seen = { hasResponded: false, isRefused: false, hasFailed: false, hasWarnings: false, status: 0 };
    const end = (outcome: ReadOutcome): void => {
      this.isRunning = false;
      resolve(outcome);
    };
    this.#onLost = () => end({ kind: seen.hasResponded ? 'broken' : 'lost' });
    if (!server.isOpen) return Promise.resolve({ kind: 'lost' });
    this.isRunning = true;
    server.expect({
      shape: 'results',
      onData: (bytes) => {
        if (seen.isRefused) return;
        seen.hasResponded = true;
        server.relay(bytes, client);
      },
      onResult: ({ warnings, status }) => {
        seen.status = status;
        seen.hasWarnings = warnings > 0;
      },
      onError: (error: ServerError) => {
        if (isFarewell(error)) return server.cut(error.message);
        seen.hasFailed = true;
        seen.isRefused = mayRefuse && !seen.hasResponded && !FINAL_ERRORS.has(error.code);
      },
      onEnd: () => {
        const { hasFailed, hasWarnings, status } = seen;
        server.rest();
        end(seen.isRefused ? { kind: 'refused' } : { kind: 'answered', hasFailed, hasWarnings, status });
      },
    });
    const { statement, bytes } = command;
    server.write(statement === undefined ? bytes : server.statements.addressed(statement, bytes));
    return promise;
  }

  /** Returns the results of its last read, or undefined if the server is lost. */
  results(): Promise<Reported | undefined> {
    return reportedBy(this.server).catch(() => undefined);
  }
}

/** The other isolation levels see uncommitted rows or take locks. With `sql_auto_is_null`, a comparison reads `LAST_INSERT_ID()`. */
function allowsSpreading(values: Literals): boolean {
  return (
    /REPEATABLE-READ|READ-COMMITTED/.test(values.get('tx_isolation') ?? '') &&
    values.get('sql_auto_is_null')?.includes('OFF') === true &&
    !isServerSchema(values.get('schema') ?? '')
  );
}
