/**
 * The application's database on a machine. It is either managed, with its data in `.holdfast/database`, or external, in
 * which case it is only probed.
 */
import { existsSync } from 'node:fs';
import { appendFile, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { defined, nonEmpty, OperationError, sleep, untilTick } from '@holdfast/base';
import { writeFileSafely, writeJson } from '@holdfast/base/files';
import {
  databaseOf,
  publishedSettings,
  ResolvedAppOutdated,
  type DatabaseMember,
  type DatabaseObservation,
} from '@holdfast/engine/platform';
import { probeDatabase, storedDatabases } from '@holdfast/mariadb';
import { readAccountFiles, withCurrentPasswords, type DatabaseAccounts } from '@holdfast/mariadb-ha/accounts';
import { swapInRestore } from '@holdfast/mariadb-ha/backup';
import {
  DataGuard,
  GUARD_INTERVAL_MS,
  isServerOutdated,
  serverPaths,
  ServerSupervisor,
  ServerWatch,
  volumeOf,
  type DesiredServer,
  type ServerProbe,
  type ServerProcess,
} from '@holdfast/mariadb-ha/server';
import {
  eventHoldFile,
  mustConfirm,
  readEventHold,
  readSettings,
  restartSettings,
  settingsDigest,
  settingsFileBeside,
} from '@holdfast/mariadb-ha/settings';
import { volumeWarnings } from '@holdfast/mariadb-ha/status';
import { isDeclaredUser } from '@holdfast/mariadb/accounts';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { databasesOf, type App } from '@holdfast/spec';
import { logFile } from '../instances/machine-instances.ts';
import { MachineMembers } from './machine-members.ts';
import { leaseIn, MachineDataRecord } from './data-record.ts';
import { memberFolder, type ResolvedMembers } from './member-processes.ts';
import { keepLayout, migrateLayout, removeLease } from './database-layout.ts';
import type { SupervisorDependencies } from '../processes/supervisor-dependencies.ts';
import type { ProcessTable } from '../processes/process-table.ts';
import { DATABASE, SQL_PROXY } from '../processes/process-record.ts';
import type { StateFolder } from '../state/state-folder.ts';
import { exitedBeforeReady, takenPort } from '../ports/taken-port.ts';
import { MachineSqlProxy, type ResolvedSqlProxy } from './machine-sql-proxy.ts';
import { withoutProxy } from './lost-proxy.ts';
import { serverSocket } from './sql-proxy-control.ts';

/** The database of a resolved application. It contains passwords. */
export type ResolvedDatabase =
  | { readonly topology: 'none' }
  | { readonly topology: 'external'; readonly url: string; readonly address: string }
  | ({ readonly sqlProxy: ResolvedSqlProxy } & (
      | ({ readonly topology: 'single'; readonly series: string } & DesiredServer)
      | ResolvedMembers
    ));

/** The address on which a managed server listens. */
const HOST = '127.0.0.1';
/** The timeout for probing an external server, in ms. */
const PROBE_TIMEOUT = 2_000;
/** How long a shutdown may take before the server is killed, in ms. The redo log then recovers the data. */
const SHUTDOWN_TIMEOUT = 60_000;
/** At rest, only one in this many polls of the members does more than read their lease. */
const FULL_UPKEEP_EVERY = 6;

/** The desired application, and whether instances of another version may run, which keep their databases. */
export interface DatabaseUsers {
  readonly app: App;
  readonly hasOtherVersion: boolean;
}

/** What the database needs of the application's migrations. */
export interface DatabaseMigrations {
  /** Whether the command of `migrations.run` is running. */
  readonly isCommandRunning: () => boolean;
  /** Called when the server starts on restored data that an operator has accepted, which may lack migrations. */
  readonly onAccepted: () => void;
}

export class MachineDatabase {
  readonly #table: ProcessTable;
  readonly #state: StateFolder;
  readonly #onChange: () => void;
  readonly #end = new AbortController();
  readonly #server: ServerSupervisor;
  readonly #record: MachineDataRecord;
  readonly #guard: DataGuard;
  #prepared: ResolvedDatabase = { topology: 'none' };
  #external: ServerWatch | undefined;
  readonly #isResting: () => boolean;
  readonly #isMigrating: () => boolean;
  #roles = '';
  #restingPolls = 0;
  /** The servers have yet to confirm the published settings. */
  #isApplying = false;
  readonly #members: MachineMembers;
  readonly #sqlProxy: MachineSqlProxy;

  constructor(parts: SupervisorDependencies, onChange: () => void, migrations: DatabaseMigrations) {
    this.#isMigrating = migrations.isCommandRunning;
    this.#table = parts.table;
    this.#isResting = parts.isResting ?? (() => false);
    this.#state = parts.state;
    this.#onChange = onChange;
    const process = recordedServer(DATABASE, parts);
    this.#server = this.#supervisor(process, parts, migrations.onAccepted);
    this.#record = new MachineDataRecord(parts.state);
    this.#guard = new DataGuard({
      folder: parts.state.database,
      records: this.#record,
      process,
      query: (sql) => this.#server.query(sql),
    });
    this.#members = new MachineMembers(parts, onChange, this.#end.signal);
    this.#sqlProxy = new MachineSqlProxy(parts, this.#end.signal);
  }

  /** Migrates the state folder and starts maintaining it. A dry run does not call this. */
  async takeControl(): Promise<void> {
    await this.#record.adopt();
    // A crash in the middle of a swap leaves no data directory, which would look like a lost one.
    if (!this.#members.isRunning && !existsSync(serverPaths(this.#state.database).data))
      await swapInRestore(this.#state.database);
    await migrateLayout(this.#state, !this.#members.isRunning);
    void this.#maintain(this.#end.signal);
  }

  async #maintain(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // A failure here is retried, and the next server start reports it.
      await this.#upkeep().catch(() => undefined);
      await sleep(untilTick(GUARD_INTERVAL_MS), signal, { ref: false });
    }
  }

  async #upkeep(): Promise<void> {
    if (!this.#members.isRunning) return this.#guard.poll();
    // A change of roles ends the rest, so that the record follows a failover as promptly as at other times.
    const { epoch, history, primary, state, standby, blocked, members, migrating } = await leaseIn(
      this.#state,
    );
    // The lease may have been left by a controller that was killed.
    if (migrating !== this.#isMigrating()) await this.publishMigration();
    const roles = JSON.stringify([epoch, history, primary, state, standby, blocked, members]);
    if (roles !== this.#roles) this.#onChange();
    this.#roles = roles;
    if (this.#isResting() && ++this.#restingPolls % FULL_UPKEEP_EVERY !== 0) return;
    keepLayout(this.#state);
    await this.#followLease();
    await this.#members.publishMembers();
  }

  /** Makes the planned changes of several servers wait while the command of `migrations.run` is running. */
  publishMigration(): Promise<void> {
    return this.#members.publishMigration(this.#isMigrating);
  }

  async #followLease(): Promise<void> {
    const primary = this.#members.readyPrimary;
    if (primary !== undefined) await this.#record.followLease(primary);
  }

  async observe(prepared: ResolvedDatabase, users: DatabaseUsers): Promise<DatabaseObservation> {
    const servers = await this.#observeServers(prepared);
    if (!('memory' in prepared)) return servers;
    const isNew = this.#isApplying || (await this.#newSettings(users)) !== undefined;
    return {
      ...servers,
      ...this.#observeSqlProxy(prepared, servers),
      ...defined({ settings: prepared.settings, events: await this.#observeEventHold(servers) }),
      ...(isNew ? { hasNewSettings: true } : {}),
      ...defined({ lacks: await this.#lackingDatabases(users.app, servers) }),
    };
  }

  async #lackingDatabases(app: App, { members = [] }: DatabaseObservation): Promise<string[] | undefined> {
    const [main = '', ...additional] = databasesOf(app).map(({ name }) => name);
    if (additional.length === 0) return undefined;
    const primary = members.find(({ role }) => role === 'primary')?.id ?? DATABASE;
    const stored = await storedDatabases(serverPaths(memberFolder(this.#state, primary)).data, main).catch(
      () => [main],
    );
    return nonEmpty(additional.filter((name) => !stored.includes(name)));
  }

  async #observeEventHold({ members = [] }: DatabaseObservation): Promise<DatabaseObservation['events']> {
    const hold = readEventHold(this.#state.databaseRecord);
    if (hold === undefined) return undefined;
    const servers = this.#members.isRunning ? this.#members : undefined;
    const unconfirmed = members.filter(mustConfirm).map(async ({ id }) => {
      const confirms = await (servers?.confirmsEventHold(id, hold) ?? this.#server.confirmsEventHold(hold));
      return confirms ? [] : [id];
    });
    return { hold, unconfirmed: (await Promise.all(unconfirmed)).flat() };
  }

  /** Publishes or ends the hold of the scheduled events. The servers find it by themselves. */
  async holdEvents(hold: string | undefined): Promise<void> {
    const file = eventHoldFile(this.#state.databaseRecord);
    await (hold === undefined ? rm(file, { force: true }) : writeFileSafely(file, hold));
  }

  /** The proxy follows the agents for as long as any runs, because the first server may be a replica until then. */
  #observeSqlProxy(
    { topology, sqlProxy }: Extract<ResolvedDatabase, { sqlProxy: unknown }>,
    { state, missing = [] }: DatabaseObservation,
  ): Partial<DatabaseObservation> {
    const isDown = this.#sqlProxy.isDown(sqlProxy);
    if (!this.#sqlProxy.isDue(sqlProxy) || (topology === 'single' && this.#members.isRunning)) return {};
    const due = { missing: [...missing, SQL_PROXY] };
    return isDown && state === 'ready'
      ? { ...due, ...withoutProxy(SQL_PROXY, this.#table.get(SQL_PROXY)) }
      : due;
  }

  /** Servers read their dynamic settings from this file. Only a step writes it, so that a dry run changes nothing. */
  get #settingsFile(): string {
    return settingsFileBeside(this.#state.databaseRecord);
  }

  /** Returns the settings to publish, unless they are published already. */
  async #newSettings({ app, hasOtherVersion }: DatabaseUsers): Promise<DatabaseSettings | undefined> {
    const present = await this.publishedSettings();
    const desired = publishedSettings(app, hasOtherVersion ? present : undefined);
    return isDeepStrictEqual(present, desired) ? undefined : desired;
  }

  /** Returns undefined for a file that cannot be read, which is then written again. */
  publishedSettings(): Promise<DatabaseSettings | undefined> {
    return readSettings(this.#settingsFile).catch(() => undefined);
  }

  /** Publishes the dynamic settings, and waits until the running servers have applied them. */
  async applySettings(prepared: ResolvedDatabase, users: DatabaseUsers): Promise<void> {
    const settings = await this.#newSettings(users);
    if (!('memory' in prepared) || settings === undefined) return;
    this.#isApplying = true;
    try {
      await this.#removeUndeclared(prepared.accounts);
      await writeJson(this.#settingsFile, settings);
      if (prepared.topology === 'single') this.#server.change();
      else await this.#members.untilSettings(settingsDigest(settings));
    } finally {
      this.#isApplying = false;
    }
  }

  /** An account that is declared again must not get its former password back. */
  async #removeUndeclared({ declared = [] }: DatabaseAccounts): Promise<void> {
    const folder = join(this.#state.generated, 'database');
    for (const file of await readdir(folder)) {
      const user = file.slice(file.indexOf('.') + 1);
      if (isDeclaredUser(user) && declared.every((one) => one.user !== user))
        await rm(join(folder, file), { force: true });
    }
  }

  async #observeServers(prepared: ResolvedDatabase): Promise<DatabaseObservation> {
    if (!isDeepStrictEqual(prepared, this.#prepared)) {
      this.#prepared = prepared;
      this.#server.change();
      this.#external?.reset();
    }
    switch (prepared.topology) {
      case 'none':
        return { state: 'none' };
      case 'external':
        this.#external ??= this.#watchExternal();
        return { ...this.#external.state, address: prepared.address };
      case 'single': {
        const ofVolume = volumeWarnings(await volumeOf(this.#state.database));
        const warnings = [...ofVolume, ...this.#server.databases.warnings];
        const member = await this.#single(prepared.port);
        return databaseOf([warnings.length === 0 ? member : { ...member, warnings }]);
      }
      case 'replication':
      case 'galera':
        return this.#members.observe(prepared);
    }
  }

  /** Starts a server, and initializes its data directory the first time. */
  async start(id: string): Promise<void> {
    const prepared = this.#prepared;
    if (!('sqlProxy' in prepared)) return;
    if (id === SQL_PROXY) return this.#sqlProxy.apply(prepared.sqlProxy);
    if (prepared.topology !== 'single') {
      // The sessions leave a former single server before it stops.
      const isSingle = this.#table.isRunning(DATABASE) && id === DATABASE;
      if (isSingle) await this.#sqlProxy.apply(prepared.sqlProxy).catch(() => undefined);
      return this.#members.start(id);
    }
    // After a change from several servers to one, the others must stop first.
    await this.#members.leaveToFirst(this.#end.signal, (work) => this.#sqlProxy.whileDrained(work));
    if (!this.#table.isRunning(DATABASE)) await swapInRestore(this.#state.database);
    if (!(await this.#guard.check())) return;
    if (await this.#isOutdated())
      await this.#sqlProxy.whileDrained(() =>
        this.#server.stop(SHUTDOWN_TIMEOUT, new AbortController().signal),
      );
    await this.#server.start();
  }

  /** Returns whether the single server is running with another buffer pool, series or option than the desired ones. */
  async #isOutdated(): Promise<boolean> {
    const prepared = this.#prepared;
    if (prepared.topology !== 'single' || !this.#table.isRunning(DATABASE)) return false;
    // The restart waits, because it could leave the command of `migrations.run` half done.
    if (this.#isMigrating()) return false;
    return isServerOutdated(this.#state.database, prepared);
  }

  /** Shuts the servers down cleanly. They are killed after a minute, or once `hurry` is aborted. */
  async stop(hurry: AbortSignal): Promise<void> {
    this.#end.abort();
    // If the data record cannot be written, it merely lags behind. That must not prevent the shutdown.
    if (this.#members.isRunning) await this.#followLease().catch(() => undefined);
    await this.#sqlProxy.stop(hurry);
    await this.#members.stop(hurry);
    const wasRunning = this.#table.isRunning(DATABASE);
    await this.#server.stop(SHUTDOWN_TIMEOUT, hurry);
    if (wasRunning) await this.#guard.afterStop().catch(() => undefined);
  }

  /** Shows whether a single server hangs. */
  probeSingle(signal: AbortSignal): Promise<void> {
    return this.#server.probeForHang(signal);
  }

  probeNow(): Promise<void> {
    return this.#members.probeNow();
  }

  close(): void {
    this.#end.abort();
  }

  #supervisor(
    process: ServerProcess,
    parts: SupervisorDependencies,
    onAccepted: () => void,
  ): ServerSupervisor {
    const { state, searchPath } = parts;
    return new ServerSupervisor({
      process,
      place: { folder: state.database, socketPath: serverSocket(state), searchPath },
      desired: () => this.#desired(),
      beforeStart: async () => {
        if ((await this.#record.read())?.isAccepted === true) onAccepted();
        await this.#guard.beforeStart();
        // The lease is only removed after the guard has accepted the data. Until then the members can still resume with
        // it.
        removeLease(state);
      },
      output: (text) => appendFile(logFile(state.logs, DATABASE), text, { mode: 0o600 }),
      clock: Date.now,
      onChange: this.#onChange,
      signal: this.#end.signal,
    });
  }

  async #single(port: number): Promise<DatabaseMember> {
    const id = DATABASE;
    if (this.#members.isRunning) return absent(port);
    if (!this.#table.isRunning(id)) await this.#guard.check();
    if (this.#guard.mismatch === undefined && (await this.#isOutdated())) return absent(port);
    const { state, problem } = this.#guard.stateOf(id, () => this.#server.observe());
    const { role = 'primary', identity } = this.#table.get(id) ?? {};
    const pid = this.#table.isRunning(id) ? identity?.pid : undefined;
    return { id, role, state, address: `${HOST}:${port}`, ...defined({ pid, problem }) };
  }

  async #desired(): Promise<DesiredServer> {
    if (this.#prepared.topology === 'single') {
      // The passwords are read again, because they can be rotated while everything runs.
      const files = readAccountFiles(join(this.#state.generated, 'database'));
      const settings = {
        ...restartSettings(this.#prepared.settings),
        ...(await readSettings(this.#settingsFile)),
      };
      const accounts = withCurrentPasswords(this.#prepared.accounts, files);
      const holdsEvents = readEventHold(this.#state.databaseRecord) !== undefined;
      return { ...this.#prepared, settings, accounts, holdsEvents };
    }
    throw new OperationError('the application has no managed database');
  }

  #watchExternal(): ServerWatch {
    const ask: ServerProbe = async (signal) => {
      if (this.#prepared.topology !== 'external') return undefined;
      const answer = await probeDatabase(this.#prepared.url, PROBE_TIMEOUT, signal);
      return answer.answers ? { state: 'ready' } : { state: 'unready', problem: answer.reason };
    };
    return new ServerWatch(ask, this.#onChange, this.#end.signal);
  }
}

/** Describes a single server that has yet to replace the processes that are running now. */
function absent(port: number): DatabaseMember {
  return { id: DATABASE, role: 'primary', state: 'absent', address: `${HOST}:${port}` };
}

/** Returns a server process that outlives the controller. The next controller finds it through its record. */
function recordedServer(id: string, { table, state, searchPath }: SupervisorDependencies): ServerProcess {
  return {
    get run() {
      const record = table.get(id);
      return record && { ...record, exit: `mariadbd: ${record.exit ?? 'ended'}` };
    },
    async start({ program, args, port }) {
      const taken = exitedBeforeReady(table.get(id)) ? await takenPort(HOST, [port]) : undefined;
      if (taken !== undefined) throw new ResolvedAppOutdated(`${taken}; the database gets another one`);
      const about = { id, role: 'primary', host: HOST, port } as const;
      const output = logFile(state.logs, id);
      await table.start(about, { program, args, env: { PATH: searchPath }, cwd: state.database, output });
    },
    signal: (signal) => table.signal(id, signal),
    noteReady: (readyAt) => table.update(id, { readyAt }),
  };
}
