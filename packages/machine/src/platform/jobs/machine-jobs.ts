/** Runs scheduled jobs on a machine. A run is a process of its own, so it outlives the controller. */
import { randomBytes } from 'node:crypto';
import pLimit from 'p-limit';
import { defined, OperationError } from '@holdfast/base';
import type { MachineJobStep } from '@holdfast/engine/platform';
import type { JobObservation } from '@holdfast/engine/status';
import type { App, ScheduledJob, Service } from '@holdfast/spec';
import { jobId } from '@holdfast/spec/jobs';
import { logFile } from '../instances/machine-instances.ts';
import { withTemplates } from '../instances/service-environment.ts';
import { workingFolder } from '../instances/working-folder.ts';
import type { ProcessTable } from '../processes/process-table.ts';
import type { MachineResolvedApp } from '../resolve-app.ts';
import type { StateFolder } from '../state/state-folder.ts';
import { JobFiles, type JobRecord } from './job-files.ts';
import { settleRun } from './settle-run.ts';

/** The stop timeout of a job that is no longer in the file, in ms. */
const DEFAULT_STOP = 10_000;

type ActiveApp = Pick<MachineResolvedApp, 'app' | 'environments' | 'templates'>;

export class MachineJobs {
  readonly #table: ProcessTable;
  readonly #place: { readonly folder: string; readonly state: StateFolder };
  readonly #files: JobFiles;
  /** The records as they are in the files, except that a run that has ended is settled. */
  readonly #records = new Map<string, JobRecord>();
  /** The ids of the newest runs that this controller has started, by job. */
  readonly #started = new Map<string, string>();
  /** Nothing may see a run between its record and its start, because it would seem to have ended. */
  readonly #inTurn = pLimit(1);
  #isEnding = false;

  constructor(table: ProcessTable, place: { readonly folder: string; readonly state: StateFolder }) {
    this.#table = table;
    this.#place = place;
    this.#files = new JobFiles(place.state);
  }

  async open(): Promise<void> {
    for (const name of await this.#files.names()) {
      const record = await this.#files.read(name);
      if (record !== undefined) this.#records.set(name, record);
    }
  }

  /** It writes nothing, because a dry run observes too. */
  async observe(): Promise<JobObservation[] | undefined> {
    if (this.#records.size === 0) return undefined;
    return this.#inTurn(() =>
      Promise.all(
        [...this.#records.keys()].map(async (name) => toObservation(name, await this.#current(name))),
      ),
    );
  }

  async apply(step: MachineJobStep, active: ActiveApp): Promise<void> {
    const { job: name } = step;
    switch (step.kind) {
      case 'schedule-job':
        return this.#inTurn(async () =>
          this.#save(name, { ...(await this.#current(name)), handledUntil: step.from }),
        );
      case 'start-job':
        await this.#inTurn(() => this.#start(name, active, step.until));
        return;
      case 'stop-job':
        return this.#stop(name, step.reason, active.app);
      case 'remove-job':
        await this.#stop(name, 'it was removed from the file', active.app);
        await this.#table.forget(jobId(name));
        return this.#inTurn(async () => {
          await this.#files.remove(name);
          this.#records.delete(name);
        });
    }
  }

  /**
   * Starts a manual run, and returns its id.
   * @throws OperationError if a run is in progress
   */
  async runNow(name: string, active: ActiveApp | undefined): Promise<string> {
    const id = active && (await this.#inTurn(() => this.#start(name, active, undefined)));
    if (id === undefined)
      throw new OperationError(`${name} is already running, or the application is stopping`);
    return id;
  }

  /** Stops every run, as part of shutting down the application. */
  async end(app: App | undefined, hurry: AbortSignal): Promise<void> {
    this.#isEnding = true;
    await Promise.all(
      [...this.#records.keys()].map((name) => this.#stop(name, 'the application was stopped', app, hurry)),
    );
  }

  /** Returns undefined if it may not start. @param until undefined for a manual run */
  async #start(name: string, active: ActiveApp, until: number | undefined): Promise<string | undefined> {
    const { job, service } = definitionOf(name, active.app);
    const record = await this.#current(name);
    if (job === undefined || service === undefined || record.run !== undefined || this.#isEnding)
      return undefined;
    const template = active.templates[service.name] ?? '';
    const run = { id: randomBytes(6).toString('hex'), startedAt: Date.now(), template, until };
    await this.#save(name, { ...record, run });
    const id = jobId(name);
    const env = withTemplates(service, { ...active.environments[service.name], INSTANCE: id });
    const { folder, state } = this.#place;
    const place = { env, cwd: workingFolder(service, folder), output: logFile(state.logs, id) };
    await this.#table.start(
      { id, host: '', port: 0 },
      { ...this.#files.command(name, run.id, job.command), ...place },
    );
    this.#started.set(name, run.id);
    return run.id;
  }

  async #stop(
    name: string,
    stopReason: string,
    app: App | undefined,
    hurry = new AbortController().signal,
  ): Promise<void> {
    const wasRunning = await this.#inTurn(async () => {
      const { run, ...record } = await this.#current(name);
      if (run === undefined) return false;
      // A full disk must not keep the run from being stopped.
      const stopped = { ...record, run: { ...run, stopReason } };
      await this.#save(name, stopped).catch(() => this.#records.set(name, stopped));
      this.#table.signal(jobId(name), 'SIGTERM');
      return true;
    });
    if (wasRunning)
      await this.#table.untilEnded(jobId(name), definitionOf(name, app).service?.stop ?? DEFAULT_STOP, hurry);
  }

  /** Returns a job's record, which has a `run` only while its process is running. */
  async #current(name: string): Promise<JobRecord> {
    const record = this.#records.get(name) ?? { handledUntil: Date.now(), results: [] };
    if (record.run === undefined || this.#table.isRunning(jobId(name))) return record;
    const { exit: text = '', exitedAt: at = 0 } = this.#table.get(jobId(name)) ?? {};
    const exit = this.#started.get(name) === record.run.id ? { text, at } : undefined;
    const settled = settleRun(record, { trace: await this.#files.trace(name, record.run.id), exit });
    this.#records.set(name, settled);
    return settled;
  }

  async #save(name: string, record: JobRecord): Promise<void> {
    await this.#files.write(name, record);
    this.#records.set(name, record);
  }
}

function definitionOf(
  name: string,
  app: App | undefined,
): { job: ScheduledJob | undefined; service: Service | undefined } {
  const job = app?.jobs?.find((candidate) => candidate.name === name);
  return { job, service: app?.services.find((candidate) => candidate.name === job?.service) };
}

function toObservation(name: string, { handledUntil, run, results: [last] }: JobRecord): JobObservation {
  const running = run && {
    id: run.id,
    startedAt: run.startedAt,
    template: run.template,
    manual: run.until === undefined,
  };
  return { name, handledUntil: run?.until ?? handledUntil, ...defined({ running, last }) };
}
