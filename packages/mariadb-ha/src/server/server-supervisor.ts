/**
 * Supervises one Holdfast-managed MariaDB server on either platform: starts it, probes it, keeps its accounts and
 * settings in the desired state, and stops it. `observe` says when it should be started, and the caller then calls `start`.
 */
import { mkdir } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { createConnection } from 'mysql2/promise';
import { defined, messageOf, sleep } from '@holdfast/base';
import { NotListening, probeGreeting } from '@holdfast/base/liveness';
import {
  connectionOptions,
  connectionUrl,
  errorNumber,
  OWN_SESSION,
  probeDatabase,
  skipCausalReads,
  timedQuery,
  type ConnectionUse,
  type DatabaseProbeResult,
} from '@holdfast/mariadb';
import { SYNC_TABLE_PRIVILEGES } from '@holdfast/mariadb/accounts';
import { LockWatch } from '@holdfast/mariadb/activity';
import type { ServerVersion } from '@holdfast/mariadb/installation';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { tablesFingerprint } from '../tables/tables-fingerprint.ts';
import {
  hostsOf,
  limitedAccounts,
  prepareServer,
  routinesSql,
  variablesOf,
  WSREP_OFF,
  type DesiredServer,
  type ServerLocation,
} from './prepare-server.ts';
import { AdditionalDatabases } from './additional-databases.ts';
import { serverPaths } from './server-config.ts';
import { serverState, type ServerState } from './server-state.ts';
import { usualPause, type PollPause } from './idle-polling.ts';
import { ServerWatch } from './server-watch.ts';
import { RUNS_EVENTS } from '../events/event-hold.ts';
import { fencedSchedulerSql } from '../site/fence.ts';
import { accountsChangeSql, adoptAccountsSql } from '../accounts/accounts-sql.ts';
import type { DatabaseAccounts } from '../accounts/database-accounts.ts';
import { connectionWarning, countByUserFrom, IS_FULL } from './connection-warning.ts';
import { isRunning, type ServerProcess, type ServerRun } from './server-process.ts';
import { knownCause } from '../programs/diagnosis.ts';
import { ToolFailure } from '../programs/tools.ts';
import { dynamicSettings } from '../settings/restart-settings.ts';
import { givenSettingsFile, LiveSettings } from '../settings/live-settings.ts';
import { queryLogFiles, QueryLogs } from '../settings/query-logs.ts';
import type { Query } from '../settings/set-variables.ts';

export interface ServerSupervisorDependencies {
  readonly process: ServerProcess;
  readonly place: ServerLocation;
  readonly desired: () => Promise<DesiredServer>;
  /** Called when the data directory exists, just before the process is started. */
  readonly beforeStart?: () => Promise<void>;
  /** Receives the entries of the query logs. */
  readonly output?: (text: string) => unknown;
  /** A clock in ms whose origin does not change while the server runs. */
  readonly clock: () => number;
  readonly onChange: () => void;
  /** May lengthen the pauses between the probes of a ready server. */
  readonly pause?: PollPause;
  /** Stops supervising, and leaves the server running. */
  readonly signal: AbortSignal;
}

/** The timeouts of a probe and of one account statement, in ms. */
const PROBE_TIMEOUT = 2_000;
const CHANGE_TIMEOUT = 10_000;
/** How long a confirmation that no event runs is waited for, in ms. Reconciliations and the agent's state wait for it. */
const CONFIRM_TIMEOUT = 750;
const POLL = 20;
/**
 * A routine both "already exists" and "does not exist" if the index of mysql.proc does not match its rows. That is an
 * Aria table, which mariadb-backup copies while it changes. A clone has been seen with both errors.
 */
const BROKEN_ROUTINE_ERRORS = new Set<number | undefined>([1304, 1305]);
/** A member's reconcile loop queries its server all the time, so a new connection is tried only this often, in ms. */
const MEMBER_PROBE_INTERVAL = 5_000;
/** The interval between counts of the connections, and that after a failed one, which may still occupy a thread, in ms. */
const COUNT_INTERVAL = 2_500;
const FAILED_COUNT_INTERVAL = 60_000;

export class ServerSupervisor {
  readonly #deps: ServerSupervisorDependencies;
  #watch: ServerWatch | undefined;
  #starting: Promise<void> | undefined;
  #failedStart: ServerRun | undefined;
  /** The server's active settings. They are unknown if another supervisor started it. */
  #given: DesiredServer | undefined;
  /**
   * The fingerprint of the tables for which services have been granted privileges. It is unknown right after a start.
   */
  #tables: string | undefined;
  #live: LiveSettings | undefined;
  readonly #queryLogs: QueryLogs;
  readonly #locks: LockWatch;
  /** The hold under which this run of the server was found to run no event. */
  #confirmedHold: string | undefined;
  /** The scheduler behind a fence may have been stopped for maintenance, also by an earlier supervisor. */
  #mayHoldEvents = true;
  #probedAt = -Infinity;
  #counted: { readonly connections?: ConnectionUse | undefined; readonly until: number } = {
    until: -Infinity,
  };
  readonly databases: AdditionalDatabases;
  /** The file's dynamic settings that were last tried on the running server. */
  settings: DatabaseSettings | undefined;
  /** The MariaDB version at the most recent start attempt. */
  version: ServerVersion | undefined;

  constructor(deps: ServerSupervisorDependencies) {
    this.#deps = deps;
    this.databases = new AdditionalDatabases(serverPaths(deps.place.folder).data, deps.onChange);
    this.#locks = new LockWatch(deps.place.socketPath);
    this.#queryLogs = new QueryLogs(serverPaths(deps.place.folder).data, (text) => deps.output?.(text));
  }

  /** The accounts of the running server, once it has responded. */
  get accounts(): DatabaseAccounts | undefined {
    const { run } = this.#deps.process;
    return isRunning(run) && run?.readyAt !== undefined ? this.#given?.accounts : undefined;
  }

  observe(): ServerState {
    if (this.#starting !== undefined) return { state: 'starting' };
    const { process, clock } = this.#deps;
    if (isRunning(process.run)) this.#watch ??= this.#startProbing();
    return serverState(this.#failedStart ?? process.run, this.#watch?.state, clock());
  }

  /**
   * The probe for `untilHung`. The usual probe gives up after a moment and needs a login, so a server that fails it only has to greet. A server
   * that passes it is spared that, because it logs each connection that does not log in.
   */
  async probeForHang(signal: AbortSignal): Promise<void> {
    if (this.#watch?.state.state === 'ready') return;
    // Recovery and state transfers take any time.
    if (this.#deps.process.run?.readyAt === undefined) throw new NotListening();
    await probeGreeting((this.#given ?? (await this.#deps.desired())).port, signal);
  }

  /** Called when the desired settings change. The server is ready again once it has them. */
  change(): void {
    this.#watch?.reset();
  }

  /**
   * Starts the server unless it is running.
   * @throws the errors of `prepareServer` and of the process
   */
  async start(): Promise<void> {
    const { process, clock } = this.#deps;
    if (this.#starting !== undefined || isRunning(process.run)) return;
    this.#starting = this.#start();
    try {
      await this.#starting;
      this.#failedStart = undefined;
    } catch (error) {
      const failures = (this.#failedStart?.failures ?? 0) + 1;
      // The last lines of a recovery that has failed are only consequences.
      const cause = error instanceof ToolFailure ? knownCause(error.stderr) : undefined;
      this.#failedStart = { exitedAt: clock(), failures, exit: cause ?? messageOf(error) };
      throw error;
    } finally {
      this.#starting = undefined;
    }
  }

  /** Shuts the server down cleanly, and kills it after `within` ms or once `hurry` is aborted. */
  async stop(within: number, hurry: AbortSignal): Promise<void> {
    const { process } = this.#deps;
    await this.#starting?.catch(() => undefined);
    // A member that is still starting may hang on SIGTERM, and has accepted no writes yet.
    const { galera, replication } = this.#given ?? {};
    const starts = (galera ?? replication) !== undefined && process.run?.readyAt === undefined;
    if (isRunning(process.run)) process.signal(starts ? 'SIGKILL' : 'SIGTERM');
    const limit = AbortSignal.any([hurry, AbortSignal.timeout(within)]);
    while (isRunning(process.run)) {
      if (limit.aborted) process.signal('SIGKILL');
      await sleep(POLL);
    }
  }

  /**
   * Runs a statement as the administrator and returns its rows.
   * @throws if the server does not respond
   */
  async query(sql: string): Promise<unknown> {
    const { accounts, port } = this.#given ?? (await this.#deps.desired());
    return execute(connectionUrl({ ...accounts.admin, host: '127.0.0.1', port }), [sql]);
  }

  /** Returns whether the server runs no scheduled event. One that is down finds the hold when it starts. */
  async confirmsEventHold(hold: string): Promise<boolean> {
    if (this.#starting !== undefined) return false;
    if (!isRunning(this.#deps.process.run) || this.#confirmedHold === hold) return true;
    const rows = await Promise.race([
      this.query(RUNS_EVENTS).catch(() => undefined),
      sleep(CONFIRM_TIMEOUT, undefined, { ref: false }),
    ]);
    if (!isDeepStrictEqual(rows, [])) return false;
    this.#confirmedHold = hold;
    return true;
  }

  async #start(): Promise<void> {
    const { process, place, signal } = this.#deps;
    // If the desired settings cannot be read, a server that has run before restarts with its previous ones.
    const desired = await this.#deps.desired().catch((error: unknown) => {
      if (this.#given === undefined) throw error;
      return this.#given;
    });
    // The folder may have been removed since the last start.
    await mkdir(place.folder, { recursive: true, mode: 0o700 });
    const { command, version } = await prepareServer(place, desired, signal);
    this.version = version;
    await this.#deps.beforeStart?.();
    await process.start(command);
    this.#given = { ...desired, accounts: limitedAccounts(desired) };
    this.#counted = { until: -Infinity };
    this.#tables = undefined;
    this.#live = undefined;
    this.settings = undefined;
    this.#watch?.reset();
    this.#watch ??= this.#startProbing();
  }

  #startProbing(): ServerWatch {
    const { onChange, signal, pause = usualPause } = this.#deps;
    // Reads fill the query logs even while the member is at rest.
    const hasLogs = (): boolean => Object.keys(queryLogFiles(this.settings ?? {})).length > 0;
    const pauseOfReady: PollPause = (...usual) =>
      (hasLogs() || this.databases.isIncomplete ? usualPause : pause)(...usual);
    return new ServerWatch((probeSignal) => this.#probe(probeSignal), onChange, signal, pauseOfReady);
  }

  async #probe(signal: AbortSignal): Promise<ServerState | undefined> {
    const { process, clock, desired: readDesired } = this.#deps;
    if (!isRunning(process.run)) return undefined;
    const { accounts, port } = this.#given ?? (await readDesired());
    const url = connectionUrl({ ...accounts.admin, host: '127.0.0.1', port });
    const answer = await this.#connect(url, signal);
    const isFirst = process.run?.readyAt === undefined;
    if (!answer.answers) return stateOfFailedProbe(answer, isFirst);
    if (isFirst) await process.noteReady(clock());
    await this.#locks.update(answer.connections, accounts.admin);
    const desired = readDesired();
    // The settings go first, because a change of the accounts may replace the password in the URL.
    this.#live ??= new LiveSettings(givenSettingsFile(this.#deps.place));
    const live = this.#live;
    const ofSettings = await this.#followSettings(url, desired, live);
    const ofAccounts = await this.#followAccounts(url, desired);
    // The data directory is missing for a moment while it is replaced, and the next probe looks again.
    await this.databases.update(this.#given?.accounts ?? accounts, port).catch(() => undefined);
    const tried = await desired.then(
      ({ settings }) => dynamicSettings(settings),
      () => this.settings,
    );
    if (live === this.#live) this.settings = tried;
    // A log that cannot be read is no fault of the server, and is tried again at the next probe.
    await this.#queryLogs.forward(tried).catch(() => undefined);
    return { state: 'ready', ...defined({ problem: this.#warning(ofSettings) }), ...ofAccounts };
  }

  #warning(ofSettings: string | undefined): string | undefined {
    const first = ofSettings ?? connectionWarning(this.#counted.connections, this.#given?.accounts.limits);
    return [first, this.#locks.warning].filter(Boolean).join('; ') || undefined;
  }

  async #connect(url: string, signal: AbortSignal): Promise<DatabaseProbeResult> {
    const { clock } = this.#deps;
    const isMember = (this.#given?.replication ?? this.#given?.galera) !== undefined;
    const isWell = isDeepStrictEqual(this.#watch?.state, { state: 'ready' });
    if (isMember && isWell && clock() - this.#probedAt < MEMBER_PROBE_INTERVAL) return { answers: true };
    this.#probedAt = clock();
    return clock() < this.#counted.until
      ? probeDatabase(url, PROBE_TIMEOUT, signal)
      : this.#probeAndCount(url, signal);
  }

  async #probeAndCount(url: string, signal: AbortSignal): Promise<DatabaseProbeResult> {
    const answer = await probeDatabase(url, PROBE_TIMEOUT, signal, {
      countsConnections: true,
      byUserFrom: countByUserFrom(this.#given?.accounts.limits),
    });
    if (answer.answers) {
      const { connections } = answer;
      const interval = connections === undefined ? FAILED_COUNT_INTERVAL : COUNT_INTERVAL;
      this.#counted = { connections, until: this.#deps.clock() + interval };
    }
    return answer;
  }

  /** Applies the dynamic settings that have changed, and returns what is wrong. */
  async #followSettings(
    url: string,
    desired: Promise<DesiredServer>,
    live: LiveSettings,
  ): Promise<string | undefined> {
    try {
      const next = await desired;
      const variables = variablesOf({
        ...(this.#given ?? next),
        settings: next.settings,
        accounts: next.accounts,
        holdsEvents: next.holdsEvents,
      });
      await this.#followHoldBehindFence(url, next);
      return await live.follow(variables, (work) => asAdministrator(url, work));
    } catch (error) {
      return `the settings could not be changed, so the previous ones stay active: ${messageOf(error)}`;
    }
  }

  /** The scheduler of a site's single server is no fixed setting, because the fence switches it too. */
  async #followHoldBehindFence(url: string, next: DesiredServer): Promise<void> {
    const { startsFenced = false, replication, galera } = this.#given ?? next;
    const { holdsEvents = false } = next;
    if (!startsFenced || (replication ?? galera) !== undefined || !(holdsEvents || this.#mayHoldEvents))
      return;
    await execute(url, [fencedSchedulerSql(holdsEvents)]);
    this.#mayHoldEvents = holdsEvents;
  }

  /** Reconciles the running server's accounts, and their privileges on the current tables. */
  async #followAccounts(url: string, desired: Promise<DesiredServer>): Promise<Pick<ServerState, 'problem'>> {
    const { place, onChange } = this.#deps;
    try {
      const next = await desired;
      const before = this.#given;
      const accounts = limitedAccounts(next);
      const given = { ...(before ?? next), accounts };
      const hosts = hostsOf(place);
      const changes =
        before === undefined
          ? adoptAccountsSql(accounts, hosts)
          : accountsChangeSql(before.accounts, accounts, hosts);
      const tables = await tablesFingerprint(serverPaths(place.folder).data);
      if (changes.length === 0 && tables === this.#tables) {
        // A declared account's password and its entry in the policy come and go in either order.
        if (before === this.#given) this.#given = given;
        return {};
      }
      const local = next.galera === undefined ? [] : [WSREP_OFF];
      const routines = routinesSql(accounts, hosts);
      const hasRoutines =
        this.#tables !== undefined &&
        isDeepStrictEqual(routines, routinesSql(before?.accounts ?? accounts, hosts));
      const updates = [...changes, ...(hasRoutines ? [] : routines)];
      await execute(url, [...local, ...updates, SYNC_TABLE_PRIVILEGES]).catch((error: unknown) => {
        if (!BROKEN_ROUTINE_ERRORS.has(errorNumber(error))) throw error;
        return execute(url, [...local, 'REPAIR LOCAL TABLE mysql.proc', ...routines, SYNC_TABLE_PRIVILEGES]);
      });
      this.#tables = tables;
      this.#given = given;
      if (changes.length > 0) onChange();
      return {};
    } catch (error) {
      return {
        problem: `the accounts could not be changed, so the previous ones stay active: ${messageOf(error)}`,
      };
    }
  }
}

/** @param isFirst the server has not responded since it started */
function stateOfFailedProbe(answer: DatabaseProbeResult & { answers: false }, isFirst: boolean): ServerState {
  // A starting server is expected not to listen yet.
  if (isFirst && !answer.refused) return { state: 'unready' };
  // The server still serves its existing connections.
  if (answer.isFull) return { state: 'ready', problem: IS_FULL };
  return { state: 'unready', problem: `MariaDB does not respond: ${answer.reason}` };
}

/** @returns the rows of the last statement */
function execute(url: string, statements: readonly string[]): Promise<unknown> {
  return asAdministrator(url, async (query) => {
    let rows: unknown;
    for (const sql of statements) rows = await query(sql);
    return rows;
  });
}

async function asAdministrator<Result>(
  url: string,
  work: (query: Query) => Promise<Result>,
): Promise<Result> {
  const connection = await createConnection(connectionOptions(url));
  connection.on('error', () => undefined);
  try {
    await skipCausalReads(connection, CHANGE_TIMEOUT);
    // Each member has its own accounts, so these statements are not replicated. Their password hashes stay out of the general log.
    await connection.query(`${OWN_SESSION}, sql_log_bin = 0, sql_log_off = 1`);
    const result = await work((sql) => timedQuery(connection, { sql, timeout: CHANGE_TIMEOUT }));
    await connection.end();
    return result;
  } finally {
    connection.destroy();
  }
}
