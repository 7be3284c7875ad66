/** The machine platform. It dispatches each step to the component that executes it, and combines their observations. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { rm } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { defined, nonEmpty } from '@holdfast/base';
import {
  isJobStep,
  type ActiveAppState,
  type CodeQuestion,
  type InstanceObservation,
  type MachineStep,
  type Observation,
  type Platform,
  type VersionProbes,
  hasOtherVersion,
} from '@holdfast/engine/platform';
import { isReplicated } from '@holdfast/router/handoff';
import type { OwnerTable, TableChange } from '@holdfast/router/tables';
import { hasSqlProxy, servicesWithAccount, type App, type SecretSource } from '@holdfast/spec';
import { SavedPorts } from './ports/saved-ports.ts';
import { startLogRotation } from './processes/log-file.ts';
import { MachineDatabase, type DatabaseUsers } from './database/machine-database.ts';
import { MachineBackup } from './backup/machine-backup.ts';
import { MachineJobs } from './jobs/machine-jobs.ts';
import { MachineLedger } from './ledger/machine-ledger.ts';
import type { ActiveService } from './instances/instance-setting.ts';
import { ServiceProxy } from './service-proxy/service-proxy.ts';
import { MachineLoad } from './instances/machine-load.ts';
import { MachineSessions } from './routing/machine-sessions.ts';
import { logFile, MachineInstances } from './instances/machine-instances.ts';
import { MachineMigrations } from './database/machine-migrations.ts';
import { MIGRATIONS } from './database/migration-command.ts';
import { MachineRouter } from './routing/machine-router.ts';
import { resolveMachineApp, type MachineResolvedApp } from './resolve-app.ts';
import { removeAccount } from './database/resolve-database.ts';
import { Rest } from './rest.ts';
import { MachineHangs } from './processes/machine-hangs.ts';
import { processProbes } from './processes/process-probes.ts';
import { ROUTER } from './processes/process-record.ts';
import { ProcessTable } from './processes/process-table.ts';
import { scopeOf, type StateFolder } from './state/state-folder.ts';
import { TableFiles } from './routing/table-files.ts';
import { ownerOfProcess } from './processes/process-owner.ts';
import { changedCode } from './instances/changed-code.ts';
import { resolveSource } from './instances/environment.ts';
import {
  beginInitialDataHold,
  endInitialDataHold,
  holdAddedDatabase,
  observeInitialDataHold,
} from './database/initial-data-hold.ts';

export interface MachinePlatformOptions {
  /** The folder of `holdfast.yaml`, where instances run. */
  readonly folder: string;
  readonly state: StateFolder;
  /** The environment that `from` values are taken from. */
  readonly shell: Readonly<Record<string, string | undefined>>;
}

/** The stop timeout for an instance whose service is no longer in the file, in ms. */
const DEFAULT_STOP = 10_000;

export class MachinePlatform implements Platform<MachineResolvedApp> {
  readonly jobs: MachineJobs;
  readonly rest = new Rest(() => Promise.all([this.#database.probeNow(), this.#ledger.probeNow()]));
  readonly #context: MachinePlatformOptions;
  readonly #table: ProcessTable;
  readonly #tables: TableFiles;
  readonly #ports: SavedPorts;
  readonly #instances: MachineInstances;
  readonly #database: MachineDatabase;
  readonly #migrations: MachineMigrations;
  readonly #ledger: MachineLedger;
  readonly #backup: MachineBackup;
  readonly #router: MachineRouter;
  readonly #serviceProxy: ServiceProxy;
  readonly #sessions: MachineSessions;
  readonly #load: MachineLoad;
  readonly #hangs: MachineHangs;
  readonly #listeners = new Set<() => void>();
  readonly #triedShell = new AsyncLocalStorage<MachinePlatformOptions['shell']>();
  #shell: MachinePlatformOptions['shell'];
  #app: App | undefined;
  #observed: Observation | undefined;
  #logTimer: NodeJS.Timeout | undefined;

  constructor(options: MachinePlatformOptions) {
    const { state, shell } = options;
    const searchPath = shell['PATH'] ?? '';
    const scope = scopeOf(state);
    const changed = (): void => this.#changed();
    this.#context = options;
    this.#shell = options.shell;
    this.#table = new ProcessTable(state.processes, scope);
    this.#tables = new TableFiles(state.routing);
    this.#ports = new SavedPorts(state.ports, scope);
    this.#instances = new MachineInstances(this.#table, options, changed);
    this.jobs = new MachineJobs(this.#table, options);
    this.#serviceProxy = new ServiceProxy({ table: this.#table, state, searchPath });
    const polled = { table: this.#table, state, searchPath, isResting: (): boolean => this.rest.isResting };
    this.#database = new MachineDatabase(polled, changed, {
      isCommandRunning: () => this.#migrations.isCommandRunning,
      onAccepted: () => this.#migrations.retry(),
    });
    this.#ledger = new MachineLedger(polled, changed);
    this.#backup = new MachineBackup({ table: this.#table, state, searchPath });
    const shadow = { temporary: tmpdir(), searchPath, cache: state.rehearsals };
    const commandPlace = { table: this.#table, logs: state.logs };
    this.#migrations = new MachineMigrations(shadow, commandPlace, changed, () =>
      this.#database.publishMigration(),
    );
    const processes = { table: this.#table, tables: this.#tables, state };
    const probes = processProbes(state, (_, signal) => this.#database.probeSingle(signal));
    this.#hangs = new MachineHangs(this.#table, probes, changed);
    this.#router = new MachineRouter({
      ...processes,
      searchPath,
      isSilent: () => this.#hangs.isSilent(ROUTER),
    });
    this.#sessions = new MachineSessions({ ...processes, router: this.#router, wake: changed });
    const now = (): number => performance.now();
    this.#load = new MachineLoad({ pinsOf: (service) => this.#router.pinsOf(service), now });
  }

  /** Adopts the running processes. Call it once, before anything else, while holding the application's lock. */
  async open(): Promise<void> {
    await this.#table.open((pid) => ownerOfProcess(pid, this.#context.state, false) === 'here');
    await this.#tables.open();
    await this.jobs.open();
    this.#table.onChange(() => this.#changed());
    const ids = (): string[] => [...this.#table.all().map(({ id }) => id), 'controller', MIGRATIONS];
    const files = (): string[] => ids().map((id) => logFile(this.#context.state.logs, id));
    this.#logTimer = startLogRotation(files, () => this.#app?.logs.size);
  }

  /** Migrates a state folder from an earlier release, and begins to watch for hangs. Call it after `open` and before any step. */
  takeControl(): Promise<void> {
    this.#hangs.start();
    return this.#database.takeControl();
  }

  /** Merges this environment into the one that `from` values are read from. */
  useShell(shell: Readonly<Record<string, string>>): void {
    this.#shell = { ...this.#shell, ...shell };
  }

  /** Like `useShell`, but only for `work`. Anything else that is resolved at the same time or later is not affected. */
  tryShell<Result>(shell: Readonly<Record<string, string>>, work: () => Result): Result {
    return this.#triedShell.run({ ...this.#shell, ...shell }, work);
  }

  /** @throws UserError for a value that is not available */
  readValue(source: SecretSource, where: string): Promise<string> {
    return resolveSource(source, where, { ...this.#context, shell: this.#shell });
  }

  /** Retries every process that has failed without waiting for its backoff, because the user has fixed something. */
  async tryAgain(): Promise<void> {
    this.#router.retry();
    await this.#table.forgive();
    // A restore or `ledger new-origin` may have ended a halt since the last probe.
    await this.#ledger.probeNow();
  }

  /** Lets failed migrations and a migration command run again. */
  retryMigrations(): void {
    this.#migrations.retry();
  }

  async prepare(
    app: App,
    restarts: Readonly<Record<string, number>>,
    standing?: ActiveAppState<MachineResolvedApp>,
  ): Promise<MachineResolvedApp> {
    const { folder, state } = this.#context;
    const context = { folder, state, shell: this.#triedShell.getStore() ?? this.#shell };
    const known = defined({ standing, searchPath: this.#context.shell['PATH'] });
    return resolveMachineApp({ app, restarts, context, ports: this.#ports, table: this.#table, ...known });
  }

  async observe(
    desired: MachineResolvedApp,
    active: MachineResolvedApp | undefined,
    accepted?: MachineResolvedApp,
  ): Promise<Observation> {
    const now = Date.now();
    const current = active ?? desired;
    this.#app = current.app;
    // A replica site gets its data from the archive.
    if (current.serving?.idle !== undefined) await endInitialDataHold(this.#context.state);
    // This is read first. If it shows no handoff, then the instances' responses are newer than the last handoff.
    const handoffs = this.#sessions.activity();
    const seen = this.#instances.observe(activeServices(current, accepted));
    const [instances, router] = await Promise.all([
      this.#sessions.observe(seen),
      this.#router.observe(current, seen, now),
    ]);
    const load = await this.#load.observe(this.#app, instances, router);
    const ledger = this.#ledger.observe(current.serving?.idle === undefined ? current.ledger : undefined);
    this.#observed = {
      now,
      instances,
      ...defined({
        ledger,
        load,
        unresponsive: nonEmpty(this.#hangs.observe()),
        jobs: await this.jobs.observe(),
        serviceProxy: this.#serviceProxy.observe(active, instances, now),
        backup: await this.#backup.observe(desired.backup),
        stopped: await this.#backup.stoppedServices(desired.backup),
      }),
      database: await this.#database.observe(desired.database, databaseUsers(desired, current, instances)),
      migrations:
        observeInitialDataHold(desired.app, this.#context.state) ?? this.#migrations.observe(desired, active),
      router,
      cpus: availableParallelism(),
      handOvers: handoffs,
    };
    return this.#observed;
  }

  async apply(
    step: MachineStep,
    desired: MachineResolvedApp,
    active: MachineResolvedApp | undefined,
  ): Promise<void> {
    void this.rest.wake();
    const current = active ?? desired;
    const seen = this.#observed?.instances ?? [];
    if (isJobStep(step)) return this.jobs.apply(step, current);
    switch (step.kind) {
      case 'start-database':
        await beginInitialDataHold(desired.app, this.#context.state);
        return this.#database.start(step.id);
      case 'apply-settings':
        return this.#applySettings(desired, active);
      case 'hold-events':
        return this.#database.holdEvents(step.hold);
      case 'migrate':
        return this.#migrations.run(desired, step.extent, active);
      case 'contract':
        return this.#migrations.runContract(current);
      case 'start-instance':
        await this.#revokeAccount(step.service, [desired.app, current.app]);
        return this.#start(step.service, step.ordinal, current);
      case 'retire-instance':
        return this.#instances.retire(step.id, step.leaveBy);
      case 'rejoin-instance':
        return this.#instances.rejoin(step.id);
      case 'stop-instance':
        return this.#stop(step);
      case 'kill-instance':
        return this.#instances.kill(step.id);
      case 'forget-instance':
        return this.#forget(step.id, [desired.app, current.app]);
      case 'start-ledger':
        return this.#ledger.start(current.ledger);
      case 'stop-ledger':
        return this.#ledger.stop();
      case 'start-backup':
        return this.#backup.start(desired.backup);
      case 'stop-backup':
        return this.#backup.stop();
      case 'update-service-proxy':
        return this.#serviceProxy.update(current, seen);
      case 'start-router':
        return this.#router.start(current, seen);
      case 'reload-router':
        return this.#router.reload(current, seen);
      case 'renew-certificate':
        return this.#router.renewCertificate(current);
      case 'order-certificate':
        return this.#router.orderCertificate(current, step.host);
      case 'set-versions':
        return this.#router.setVersions(step.versions);
      case 'route-instance':
        return this.#router.route(current, seen, step.id);
      case 'drain-instance':
        return this.#router.change('drain', step.service, step.id);
      case 'undrain-instance':
        return this.#router.change('undrain', step.service, step.id);
      case 'unroute-instance':
        return this.#router.change('remove', step.service, step.id);
      case 'publish-table':
        return isReplicated(step.table)
          ? this.#sessions.publish(step.table, step.reason)
          : this.#router.publish(step.table, step.reason);
      case 'tell-table':
        return this.#sessions.tell(step.service, step.id);
      case 'hand-over':
        return this.#sessions.handOff(step);
    }
  }

  changedCode(question: CodeQuestion): Promise<string | undefined> {
    return changedCode(question, this.#context.folder);
  }

  get trafficMeter(): MachineRouter['meter'] {
    return this.#router.meter;
  }

  versionProbes(active: MachineResolvedApp): VersionProbes {
    return this.#router.versionProbes(active);
  }

  tables(): Readonly<Record<string, OwnerTable>> {
    return this.#tables.all();
  }

  async pinOf(service: string, key: string): Promise<string | undefined> {
    return this.#router.pinOf(service, key);
  }

  hasSession(service: string, instance: string, key: string): Promise<boolean | undefined> {
    return this.#sessions.hasSession(service, instance, key);
  }

  async pinsOf(service: string): Promise<Readonly<Record<string, number>>> {
    return this.#router.pinsOf(service);
  }

  history(service: string): readonly TableChange[] {
    return this.#tables.history(service);
  }

  /** The router stops first, so that no request reaches a half-stopped application. The database stops last. */
  async end(progress: (text: string) => void, hurry: AbortSignal): Promise<void> {
    this.#hangs.stop();
    await this.jobs.end(this.#app, hurry);
    await this.#migrations.end();
    await this.#router.stop(hurry);
    await this.#sessions.announceShutdown();
    await this.#endInstances(hurry);
    await this.#serviceProxy.stop(hurry);
    await rm(this.#context.state.files, { recursive: true, force: true });
    await this.#ledger.stop(hurry);
    await this.#backup.stop(hurry);
    await this.#database.stop(hurry);
    for (const { id } of this.#table.all()) await this.#table.forget(id);
    progress('Everything has stopped; the data is kept.');
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async close(): Promise<void> {
    clearInterval(this.#logTimer);
    this.#hangs.stop();
    this.#database.close();
    this.#ledger.close();
    this.#instances.close();
    this.#sessions.close();
    await this.#router.close();
    await this.#migrations.close();
    await this.#table.close();
  }

  async #start(service: string, ordinal: number, current: MachineResolvedApp): Promise<void> {
    const active = activeServices(current).find((candidate) => candidate.service.name === service);
    if (active !== undefined) await this.#instances.start(active, ordinal);
  }

  /** Stops all instances. A service stops after those that depend on it. */
  async #endInstances(hurry: AbortSignal): Promise<void> {
    const services = this.#app?.services ?? [];
    let left = this.#instances.observe([]);
    while (left.length > 0) {
      const running = services.filter(({ name }) => left.some(({ service }) => service === name));
      const isNeeded = ({ service }: InstanceObservation): boolean =>
        running.some(({ dependsOn }) => dependsOn?.includes(service) === true);
      const ended = left
        .filter((instance) => !isNeeded(instance))
        .map(({ id, service }) =>
          this.#instances.end(id, services.find(({ name }) => name === service)?.stop ?? DEFAULT_STOP, hurry),
        );
      await Promise.all(ended);
      left = left.filter(isNeeded);
    }
  }

  async #applySettings(desired: MachineResolvedApp, active: MachineResolvedApp | undefined): Promise<void> {
    const published = await this.#database.publishedSettings();
    if (active !== undefined && published !== undefined)
      await holdAddedDatabase(desired.app, published, this.#context.state);
    const users = databaseUsers(desired, active ?? desired, this.#observed?.instances ?? []);
    return this.#database.applySettings(desired.database, users);
  }

  /** A service that has given up its database account loses it when its new version starts. */
  async #revokeAccount(service: string, apps: readonly App[]): Promise<void> {
    const hasAccount = apps.flatMap(servicesWithAccount).some(({ name }) => name === service);
    if (!hasAccount) await removeAccount(this.#context.state, service);
  }

  /** The database account of a service that is no longer in the file is removed with its last instance. */
  async #forget(id: string, apps: readonly App[]): Promise<void> {
    const { service } = this.#table.get(id) ?? {};
    const isUsed =
      apps.some(({ services }) => services.some(({ name }) => name === service)) ||
      this.#table.all().some((other) => other.service === service && this.#table.isRunning(other.id));
    if (service !== undefined && !isUsed) await removeAccount(this.#context.state, service);
    await this.#instances.forget(id);
  }

  /** The instance is removed from the router before it gets the signal, so that no request is refused. */
  async #stop({ id, reason, failure }: Extract<MachineStep, { kind: 'stop-instance' }>): Promise<void> {
    const { service, port, isTcp } = this.#instances.record(id);
    await this.#instances.markStopping(id, reason, failure);
    try {
      if (service !== undefined && port !== 0 && isTcp !== true)
        await this.#router.change('remove', service, id);
    } finally {
      await this.#instances.terminate(id);
    }
  }

  #changed(): void {
    void this.rest.wake();
    for (const listener of this.#listeners) listener();
  }
}

function activeServices(
  { app, environments, templates }: MachineResolvedApp,
  accepted?: MachineResolvedApp,
): ActiveService[] {
  return app.services.map((service) => ({
    service,
    env: environments[service.name] ?? {},
    template: templates[service.name] ?? '',
    isProxied: hasSqlProxy(app, service),
    oldHealth: accepted?.app.services.find(({ name }) => name === service.name)?.health,
  }));
}

function databaseUsers(
  { app, templates }: MachineResolvedApp,
  active: MachineResolvedApp,
  instances: Observation['instances'],
): DatabaseUsers {
  const running = instances
    .filter(({ state }) => state !== 'dead')
    .map((one) => [one.service, one.template] as const);
  return {
    app,
    hasOtherVersion: hasOtherVersion(templates, [...Object.entries(active.templates), ...running]),
  };
}
