/** The `AppClient` for an application on this machine. It uses the control socket and the state folder. */
import { UserError } from '@holdfast/base';
import type { MetricsReport } from '@holdfast/base/metrics';
import type {
  AppClient,
  DatabaseClient,
  LedgerAccess,
  LogLine,
  LogQuery,
  RouterAccess,
  RouterRequest,
  Target,
} from '@holdfast/client';
import type { InstalledBackup } from '@holdfast/client/backup';
import type {
  AppStatus,
  Detail,
  History,
  JobResult,
  MachineControl,
  MetricsEndpoint,
  NotifyTest,
  RestoreEvent,
  RolloutRequests,
} from '@holdfast/engine/status';
import type { ExplainRequest, Explanation } from '@holdfast/router/tables';
import type { App } from '@holdfast/spec';
import { checkStateFolder } from '../platform/state/open-state-folder.ts';
import { controlSocket } from '../platform/state/state-folder.ts';
import { readHealthOutput } from '../platform/instances/health-output.ts';
import { findAppFolder, notRunning, type AppFolder } from './app-folder.ts';
import { controlClient, NotRunning, requireStillRunning } from './control-client.ts';
import { lastOutput, readLogs } from './log-reader.ts';
import { recordedEvents, recordEvent } from './recorded-events.ts';
import { warnOfOtherController } from './running-version.ts';

export async function connectMachine(target: Target): Promise<MachineClient> {
  const location = await findAppFolder(target);
  await warnOfOtherController(location.state, target);
  return new MachineClient(location, target);
}

export class MachineClient implements AppClient {
  readonly hasMigrationJob = false;
  readonly restartLoadsCode = true;
  readonly pace: number;
  readonly location: AppFolder;
  readonly #target: Target;
  readonly #control: MachineControl;
  #hasResponded = false;

  constructor(location: AppFolder, target: Target) {
    this.location = location;
    this.#target = target;
    this.#control = controlClient(controlSocket(location.state));
    this.pace = this.#control.pace;
  }

  status(detail?: Detail): Promise<AppStatus | undefined> {
    return this.#request((control) => control.status(detail));
  }

  explain(question: ExplainRequest): Promise<Explanation> {
    return this.#request((control) => control.explain(question));
  }

  scale(counts: Readonly<Record<string, number>>): Promise<AppStatus | undefined> {
    return this.#request((control) => control.scale(counts));
  }

  restart(service: string, isRelease?: boolean, recreates?: boolean): Promise<AppStatus | undefined> {
    return this.#request((control) => control.restart(service, isRelease, recreates));
  }

  steerRollouts(requests: RolloutRequests): Promise<unknown> {
    return this.#request((control) => control.steerRollouts(requests));
  }

  setMaintenance(isOn: boolean): Promise<unknown> {
    return this.#request((control) => control.setMaintenance(isOn));
  }

  testNotify(): Promise<NotifyTest> {
    return this.#request((control) => control.testNotify());
  }

  migrate(): Promise<AppStatus | undefined> {
    return this.#request((control) => control.migrate());
  }

  async inspect(): Promise<AppStatus> {
    // For a watcher, an application that was stopped meanwhile is simply not running.
    this.#hasResponded = false;
    const status = await this.status('full');
    if (status === undefined) throw new UserError('the application is still starting; try again in a moment');
    return status;
  }

  async history(): Promise<History> {
    const history = await this.#request((control) => control.history());
    const recorded = await recordedEvents(this.location.state.logs, Date.now());
    return { ...history, events: [...history.events, ...recorded].toSorted((a, b) => a.at - b.at) };
  }

  async record(event: RestoreEvent): Promise<void> {
    await checkStateFolder(this.location.state);
    await recordEvent(this.location.state.logs, { at: Date.now(), ...event });
  }

  async definition(): Promise<App> {
    const { loadApp } = await import('../lazy/load-app.ts');
    return (await loadApp(this.#target.app, this.#target.cwd)).app;
  }

  async logs(query: LogQuery, onLine: (line: LogLine) => void): Promise<void> {
    const { state } = this.location;
    await checkStateFolder(state);
    await readLogs(state.logs, query, onLine, this.#target.interrupted);
  }

  healthOutput(id: string): Promise<string | undefined> {
    return readHealthOutput(this.location.state.logs, id);
  }

  async lastLines(id: string, count: number): Promise<string[]> {
    return lastOutput(this.location.state, id, count);
  }

  async runJob(name: string, onLine: (line: LogLine) => void): Promise<JobResult | undefined> {
    const { runMachineJob } = await import('./run-job.ts');
    const { requireRunnable } = await import('../lazy/require-runnable.ts');
    // The name becomes part of a path.
    requireRunnable(name, await this.status());
    const start = (): Promise<string> => this.#request((control) => control.runJob(name));
    return runMachineJob({
      name,
      state: this.location.state,
      start,
      onLine,
      signal: this.#target.interrupted,
    });
  }

  async router({ port }: RouterRequest = {}): Promise<RouterAccess> {
    if (port !== undefined)
      throw new UserError('--port needs --context; on this machine, set router.port in holdfast.yaml');
    const url = (await this.status())?.url;
    if (typeof url !== 'string') throw new UserError('the application has no URL yet; try again in a moment');
    return { url, [Symbol.asyncDispose]: () => Promise.resolve() };
  }

  async database(): Promise<DatabaseClient> {
    const rerunMigrations = async (): Promise<void> => {
      await this.migrate();
    };
    return (await import('./database.ts')).machineDatabase(this.location, this.#target, rerunMigrations);
  }

  async ledger(): Promise<LedgerAccess> {
    return (await import('./ledger.ts')).machineLedger(this.location);
  }

  async backup(): Promise<InstalledBackup> {
    return (await import('./backup.ts')).machineBackup(this.location, this.#target);
  }

  metrics(): Promise<MetricsReport> {
    return this.#request((control) => control.metrics());
  }

  serveMetrics(): Promise<MetricsEndpoint> {
    return this.#request((control) => control.serveMetrics());
  }

  /** A missing controller is the user's to fix before the first response, and a failure after it. */
  async #request<Result>(send: (control: MachineControl) => Promise<Result>): Promise<Result> {
    if (this.#hasResponded) return send(this.#control).catch(requireStillRunning);
    await checkStateFolder(this.location.state);
    try {
      const result = await send(this.#control);
      this.#hasResponded = true;
      return result;
    } catch (error) {
      throw error instanceof NotRunning ? await notRunning(this.location) : error;
    }
  }
}
