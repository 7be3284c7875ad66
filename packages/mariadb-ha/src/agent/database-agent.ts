/**
 * Keeps one MariaDB server running on a volume, with the accounts from a mounted folder. At most one server uses the
 * data at any time: the agent holds a lock that the server inherits, and the server dies with the agent. A server that
 * exits unexpectedly is restarted with a growing backoff, and then runs crash recovery.
 */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { defined, messageOf, nonEmpty, OperationError, sleep, sleepOrThrow, type Log } from '@holdfast/base';
import { ChildWatch } from '@holdfast/base/liveness';
import { databaseFolder } from '@holdfast/mariadb';
import type { Account } from '@holdfast/mariadb/accounts';
import { provesWatch, watchFor, type DatabaseUse } from '@holdfast/mariadb/activity';
import { singleServerFeed, type UpdateFeed } from '@holdfast/sql-proxy/agent';
import type { Coordination } from '../cluster/lease-store.ts';
import { LocalServer, SINGLE_SERVER, type BackupRole } from '../backup/local-server.ts';
import { swapInRestore } from '../backup/restored-data.ts';
import { storedData } from '../server/data-stamp.ts';
import { pathWithSstScript } from '../galera/sst-script.ts';
import { serverMetrics } from '../metrics/server-metrics.ts';
import { ChildServer } from '../server/child-server.ts';
import { DataGuard, GUARD_INTERVAL_MS } from '../server/data-guard.ts';
import { idlePause, type PollPause } from '../server/idle-polling.ts';
import type { DesiredServer } from '../server/prepare-server.ts';
import { serverPaths } from '../server/server-config.ts';
import type { ServerState } from '../server/server-state.ts';
import { ServerSupervisor } from '../server/server-supervisor.ts';
import { volumeOf } from '../server/volume.ts';
import {
  accountFileNames,
  accountsDigest,
  filesOf,
  parseAccounts,
  readAccountFiles,
} from '../accounts/account-files.ts';
import { AgentMember } from './agent-member.ts';
import type { AgentSettings, Membership } from './agent-settings.ts';
import type { AgentState } from './agent-state.ts';
import { asOwner, lockFolder, makeFolder } from './data-volume.ts';
import { closeLostClients } from './lost-clients.ts';
import { memberProxySocket, runMemberProxy } from './member-proxy.ts';
import { mountedRecord } from './mounted-record.ts';
import { EVENT_HOLD_FILE, readEventHold } from '../events/event-hold.ts';
import { applicationAccounts, type DatabaseAccounts } from '../accounts/database-accounts.ts';
import { checkInstalled, selectSeries } from '../programs/data-version.ts';
import { isRunning } from '../server/server-process.ts';
import { volumeProblem } from '../programs/diagnosis.ts';
import {
  readSettings,
  SETTINGS_FILE,
  settingsDigest,
  settingsFileBeside,
} from '../settings/settings-file.ts';

/** How long to wait for another agent's server to release the lock, in seconds. */
const lockWaitSeconds = 60;
const SERVER_TITLE = 'MariaDB';
const NO_RECORD =
  'its data directory is empty, and it is waiting for the controller to confirm whether the database is new';

export interface AgentDependencies {
  readonly settings: AgentSettings;
  /** Set only for a member of a database with several servers. */
  readonly coordination?: Coordination | undefined;
  /** The directories to search for programs, in the format of PATH. */
  readonly searchPath: string;
  /** Receives the agent's own log messages. */
  readonly log: Log;
  /** Receives MariaDB's output. */
  readonly output: (text: string) => void;
  /** `end` starts a graceful shutdown, and `hurry` then forces it. */
  readonly end: AbortSignal;
  readonly hurry: AbortSignal;
}

export class DatabaseAgent {
  /** Watches MariaDB and the pod's HAProxy. */
  readonly children: ChildWatch;
  readonly #deps: AgentDependencies;
  readonly #pause: PollPause;
  /** Undefined until the agent has locked the data. */
  #child: ChildServer | undefined;
  #server: ServerSupervisor | undefined;
  #member: AgentMember | undefined;
  /** Only a single server has a guard. */
  #guard: DataGuard | undefined;
  #singleFeed: UpdateFeed | undefined;
  #lacksRecord = false;
  #lastLogged = '';

  constructor(deps: AgentDependencies) {
    const { accountsFolder, dataFolder, database, recordFile } = deps.settings;
    const tables = join(serverPaths(dataFolder).data, databaseFolder(database));
    // Kubernetes changes a mounted file by replacing the link `..data`.
    const settings =
      recordFile === undefined
        ? []
        : [{ path: dirname(recordFile), only: [SETTINGS_FILE, EVENT_HOLD_FILE, '..data'] }];
    this.#deps = deps;
    this.children = new ChildWatch(deps.log);
    this.#pause = idlePause({
      folders: [{ path: accountsFolder }, { path: tables }, ...settings],
      // Only the main database's folder is watched, so the others have to be polled.
      isResting: () => this.#member?.isResting === true && this.#server?.accounts?.access === undefined,
      clock: () => performance.now(),
    });
  }

  async state(): Promise<AgentState> {
    const volume = await volumeOf(this.#deps.settings.dataFolder);
    const { state, startsIn, problem = volume && volumeProblem(volume) } = this.#observe();
    const { record: stamp, mismatch } = this.#guard ?? {};
    return {
      state: this.#deps.end.aborted ? 'stopping' : phaseOf(state, startsIn),
      starts: this.#child?.starts ?? 0,
      ...defined({ accounts: this.#accounts(), volume, version: this.#server?.version, problem }),
      ...defined({ stamp, mismatch, settings: this.#settings() }),
      ...defined({ databaseWarnings: nonEmpty(this.#server?.databases.warnings ?? []) }),
    };
  }

  /** Returns the hold of the scheduled events, once none runs here and none can start. */
  async confirmedEventHold(): Promise<string | undefined> {
    const hold = readEventHold(this.#deps.settings.recordFile);
    if (hold === undefined || this.#member?.events.isScheduling === true) return undefined;
    return (await this.#server?.confirmsEventHold(hold)) === false ? undefined : hold;
  }

  #settings(): AgentState['settings'] {
    const tried = this.#server?.settings;
    return tried && settingsDigest(tried);
  }

  #observe(): Partial<ServerState> {
    if (this.#lacksRecord) return { problem: NO_RECORD };
    const server = this.#server;
    if (server === undefined) return {};
    return this.#guard?.stateOf(hostname(), () => server.observe()) ?? server.observe();
  }

  /** Returns the server's metrics in the Prometheus text format. */
  async metrics(): Promise<string> {
    return serverMetrics({
      socketPath: this.#socketPath,
      admin: this.#server?.accounts?.admin,
      folder: this.#deps.settings.dataFolder,
      lag: this.#member?.state().then(({ behind }) => behind),
    });
  }

  /** Anyone who has the migrator's password may see the running statements. */
  mayWatch(proof: string): boolean {
    const migrator = this.#server?.accounts?.migrator;
    return migrator !== undefined && provesWatch(proof, migrator);
  }

  /** Samples the services' connections for `ms`. Returns undefined if the server does not respond. */
  async watch(ms: number): Promise<DatabaseUse | undefined> {
    const accounts = this.#server?.accounts;
    if (accounts === undefined) return undefined;
    const server = {
      socketPath: this.#socketPath,
      user: accounts.admin.user,
      password: accounts.admin.password,
    };
    return watchFor(ms, {
      server,
      accounts: accounts.services.map(({ user }) => user),
      signal: this.#deps.end,
    });
  }

  /** The routing updates for the SQL proxies, once the agent manages its server. */
  get updateFeed(): UpdateFeed | undefined {
    return this.#member?.routing.feed ?? this.#singleFeed;
  }

  /** The accounts whose SQL proxies may follow the routing updates. */
  applicationAccounts(): Account[] {
    const { database, accountsFolder } = this.#deps.settings;
    return applicationAccounts(parseAccounts(database, readAccountFiles(accountsFolder)));
  }

  get #socketPath(): string {
    return join(this.#deps.settings.scratchFolder, 'mariadb.sock');
  }

  /**
   * Runs until the agent is stopped.
   * @returns whether the server shut down cleanly
   * @throws UserError for settings, accounts or data that the user must fix, and OperationError otherwise
   */
  async run(): Promise<boolean> {
    const { settings, coordination, searchPath, output, end: signal, hurry } = this.#deps;
    const { dataFolder: folder, scratchFolder: scratch } = settings;
    for (const path of [folder, scratch]) await makeFolder(path);
    const lock = await lockFolder(folder, { searchPath, waitSeconds: lockWaitSeconds, signal });
    const clock = (): number => performance.now();
    const child = new ChildServer({
      searchPath: pathWithSstScript(searchPath, scratch),
      lock: lock.fd,
      output,
      clock,
      watch: (process) => this.children.watch(SERVER_TITLE, process, (probed) => server.probeForHang(probed)),
    });
    const server: ServerSupervisor = new ServerSupervisor({
      process: child,
      place: {
        folder,
        scratch,
        socketPath: this.#socketPath,
        searchPath,
        ...listening(settings),
      },
      desired: () => this.#desiredServer(),
      beforeStart: async () => this.#guard?.beforeStart(),
      output,
      clock,
      pause: this.#pause,
      onChange: () => {
        this.#logState();
        this.#singleFeed?.publish();
      },
      signal,
    });
    this.#child = child;
    this.#server = server;
    const over = new AbortController();
    const proxy = this.#runProxy(over.signal).catch((error: unknown) =>
      this.#deps.log(messageOf(error), 'error'),
    );
    void this.#watchClients(server, over.signal);
    try {
      await selectSeries(folder);
      await this.#checkSeries();
      await this.#awaitRecord();
      if (settings.membership === undefined || coordination === undefined)
        await this.#keepRunning(child, server);
      else await this.#runMember(settings.membership, child, server, coordination);
      const wasRunning = isRunning(child.run);
      await server.stop(settings.graceMs, hurry);
      if (wasRunning) await this.#guard?.afterStop();
      return !wasRunning || child.hasEndedInOrder;
    } finally {
      over.abort();
      await proxy;
      await lock.close();
    }
  }

  /** A member runs MariaDB on its data before the first start, to recover its position, so this cannot wait until then. */
  async #checkSeries(): Promise<void> {
    const { settings, searchPath } = this.#deps;
    if (settings.membership === undefined) return;
    await checkInstalled(settings.dataFolder, searchPath, settings.upgradeTo);
  }

  /**
   * On Kubernetes even a new database has a record. A missing record was therefore lost, and an empty volume may have
   * lost its data too.
   */
  async #awaitRecord(): Promise<void> {
    const { settings, end: signal } = this.#deps;
    const { recordFile, dataFolder, membership } = settings;
    if (recordFile === undefined || (membership !== undefined && 'folder' in membership.lease)) return;
    while (!existsSync(recordFile) && !(await storedData(dataFolder)).hasData) {
      this.#lacksRecord = true;
      this.#logState();
      await sleepOrThrow(GUARD_INTERVAL_MS, signal);
    }
    this.#lacksRecord = false;
  }

  /** The proxy runs until the server has stopped, because clients also reach the next primary through it. */
  async #runProxy(signal: AbortSignal): Promise<void> {
    const { settings, coordination, searchPath, log } = this.#deps;
    const { membership, scratchFolder: folder } = settings;
    if (membership?.proxy === undefined || coordination?.addressOf === undefined) return;
    const { addressOf, store } = coordination;
    const currentMembers = (): Membership['members'] | undefined => this.#member?.peers.all;
    const addresses = {
      ...membership.proxy,
      host: addressOf(membership.self) ?? '',
      addressOf,
      currentMembers,
      untilChanged: (over: AbortSignal) => store.untilChanged(over),
    };
    const { children } = this;
    await runMemberProxy({ ...membership, ...addresses, folder, searchPath, log, children }, signal);
  }

  async #watchClients(server: ServerSupervisor, signal: AbortSignal): Promise<void> {
    const { settings, log } = this.#deps;
    if (listening(settings).bindAddress === undefined) return;
    const proxySocket = settings.membership?.proxy && memberProxySocket(settings.scratchFolder);
    await closeLostClients({ query: (sql) => server.query(sql), proxySocket, log }, signal);
  }

  /** Returns the server as backups see it, or undefined if the database is not backed up. */
  backupServer(): LocalServer | undefined {
    const { settings, searchPath } = this.#deps;
    if (!settings.isArchived) return undefined;
    const started = <Value>(value: Value | undefined): Value => {
      if (value === undefined) throw new OperationError('its server is not running');
      return value;
    };
    const role = (): BackupRole =>
      settings.membership === undefined ? SINGLE_SERVER : started(this.#member).backupRole;
    return new LocalServer({
      id: settings.membership?.self ?? hostname(),
      folder: settings.dataFolder,
      socketPath: this.#socketPath,
      searchPath,
      admin: async () => started(this.#server?.accounts).admin,
      recordFile: settings.recordFile,
      role: {
        safeSequence: async () => role().safeSequence(),
        isMember: settings.membership !== undefined,
        guardBase: async (work, signal) => role().guardBase(work, signal),
      },
    });
  }

  /** The member, if the database has several servers. */
  get member(): AgentMember | undefined {
    return this.#member;
  }

  async #keepRunning(child: ChildServer, server: ServerSupervisor): Promise<void> {
    const { settings, end: signal } = this.#deps;
    const stopped = once(signal, 'abort');
    const guard = new DataGuard({
      folder: settings.dataFolder,
      records: mountedRecord(settings),
      process: child,
      query: (sql) => server.query(sql),
    });
    this.#guard = guard;
    // Sessions find out by themselves when the server has exited, and a slow one is no reason to cut them.
    const updateFeed = singleServerFeed(
      () => ({ port: settings.port, access: this.#observe().state === 'ready' ? 'open' : 'full' }),
      () => performance.now(),
    );
    this.#singleFeed = updateFeed;
    void this.#keepPolling(guard);
    while (!signal.aborted) {
      await swapInRestore(settings.dataFolder);
      if (await asOwner(settings.dataFolder, () => guard.check())) {
        await asOwner(settings.dataFolder, () => server.start());
        await Promise.race([child.exited, stopped]);
      }
      this.#logState();
      await sleep(this.#observe().startsIn ?? 0, signal);
    }
    await updateFeed.drainServer();
  }

  async #keepPolling(guard: DataGuard): Promise<void> {
    const { end: signal } = this.#deps;
    while (!signal.aborted) {
      // A failed poll is retried, and the server's next start reports the error.
      await guard.poll().catch(() => undefined);
      if (guard.mismatch !== undefined) this.#logState();
      await sleep(GUARD_INTERVAL_MS, signal, { ref: false });
    }
  }

  async #runMember(
    membership: Membership,
    child: ChildServer,
    supervisor: ServerSupervisor,
    coordination: Coordination,
  ): Promise<void> {
    const { accountsFolder, database } = this.#deps.settings;
    let last = parseAccounts(database, readAccountFiles(accountsFolder));
    const accounts = (): DatabaseAccounts => {
      try {
        last = parseAccounts(database, readAccountFiles(accountsFolder));
        return last;
      } catch {
        // The supervisor reports files that it cannot use.
        return last;
      }
    };
    this.#member = new AgentMember({
      ...this.#deps,
      membership,
      coordination,
      accounts,
      child,
      supervisor,
      pause: this.#pause,
      signal: this.#deps.end,
    });
    await this.#member.run();
  }

  async #desiredServer(): Promise<DesiredServer> {
    const { accountsFolder, database, port, memory, recordFile, restartSettings, isArchived } =
      this.#deps.settings;
    const accounts = parseAccounts(database, readAccountFiles(accountsFolder));
    await this.#member?.followCertificate();
    const dynamic = recordFile === undefined ? {} : await readSettings(settingsFileBeside(recordFile));
    return {
      port,
      memory,
      accounts,
      isArchived,
      startsFenced: this.#deps.settings.startsFenced,
      holdsEvents: readEventHold(recordFile) !== undefined,
      upgradeTo: this.#deps.settings.upgradeTo,
      settings: { ...restartSettings, ...dynamic },
      ...this.#member?.options,
    };
  }

  /** Describes the accounts of the running server. */
  #accounts(): AgentState['accounts'] {
    const files = this.#server?.accounts && filesOf(this.#server.accounts);
    return files && { names: accountFileNames(files), digest: accountsDigest(files) };
  }

  /** Logs the server's state if it has changed. */
  #logState(): void {
    const names = this.#accounts()?.names.join(', ');
    const fine = names === undefined ? this.#lastLogged : `MariaDB answers, with the accounts ${names}`;
    const { problem = fine } = this.#observe();
    if (problem !== this.#lastLogged) this.#deps.log(problem, problem === fine ? 'info' : 'warn');
    this.#lastLogged = problem;
  }
}

/** Returns the server's bind address. Without one it listens on loopback only. */
function listening({ host }: AgentSettings): { bindAddress?: string } {
  return host === '127.0.0.1' ? {} : { bindAddress: host ?? '*' };
}

function phaseOf(state: ServerState['state'] | undefined, startsIn: number | undefined): AgentState['state'] {
  if (startsIn !== undefined) return 'failing';
  return state === 'ready' || state === 'unready' ? state : 'starting';
}
