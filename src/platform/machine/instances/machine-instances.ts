/** Runs the instances of all services as processes on this machine. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { defined } from '../../../base/defined.ts';
import type { App, Health } from '../../../app/model.ts';
import { OperationError } from '../../../base/errors.ts';
import type { InstanceObservation } from '../../observation.ts';
import { HealthWatch } from './health-watch.ts';
import { observeInstance } from './instance-state.ts';
import { findMarked } from '../../../base/process-identity.ts';
import { listenedOn } from '../ports/port-holder.ts';
import { choosePort } from '../ports/ports.ts';
import type { ProcessRecord } from '../processes/process-record.ts';
import type { ProcessTable } from '../processes/process-table.ts';
import { shellCommand } from '../processes/shell-command.ts';
import { whyNotReady } from './why-not-ready.ts';
import { NO_PORT } from './worker-exit.ts';
import { WorkerWatch } from './worker-watch.ts';

/** Everything that is needed to start one instance. */
export interface InstanceSpec {
  readonly service: string;
  readonly ordinal: number;
  readonly run: string;
  readonly env: Readonly<Record<string, string>>;
  readonly template: string;
  readonly folder: string;
  readonly output: string;
  /** Whether it uses handoff, and so needs a second port. */
  readonly handsOver: boolean;
  /** A worker gets no port. */
  readonly isWorker: boolean;
}

const HOST = '127.0.0.1';

export class MachineInstances {
  readonly #table: ProcessTable;
  readonly #scope: string;
  readonly #onChange: () => void;
  readonly #watches = new Map<string, { mark: string; watch: HealthWatch | WorkerWatch }>();
  /** Ports that have been chosen but are not in a record yet. */
  readonly #promised = new Set<number>();

  constructor(table: ProcessTable, scope: string, onChange: () => void) {
    this.#table = table;
    this.#scope = scope;
    this.#onChange = onChange;
  }

  /** Returns all instances. Those of services in `app` include their health. */
  observe(app: App | undefined): InstanceObservation[] {
    const records = this.#table.all().filter((record) => record.service !== undefined);
    const health = new Map(app?.services.map((service) => [service.name, service.health]));
    this.#endWatches(records);
    return records.map((record) =>
      observeInstance(record, this.#health(record, health.get(record.service ?? ''))),
    );
  }

  async start(spec: InstanceSpec): Promise<void> {
    const id = `${spec.service}-${spec.ordinal}`;
    if (this.#table.isRunning(id)) return;
    const port = spec.isWorker ? NO_PORT : await this.#choosePort(id);
    const sessionPort = spec.handsOver ? await this.#choosePort(`${id} sessions`) : undefined;
    try {
      const { program, args } = shellCommand(spec.run);
      const session = sessionPort === undefined ? {} : { HOLDFAST_SESSION_PORT: String(sessionPort) };
      const address = spec.isWorker ? {} : { PORT: String(port), HOST };
      const given = { ...address, INSTANCE: id, ...session };
      const { service, ordinal, template } = spec;
      await this.#table.start(
        { id, host: HOST, port, service, ordinal, template, ...defined({ sessionPort }) },
        { program, args, env: { ...spec.env, ...given }, cwd: spec.folder, output: spec.output },
      );
    } finally {
      this.#promised.delete(port);
      if (sessionPort !== undefined) this.#promised.delete(sessionPort);
    }
  }

  async retire(id: string, leaveBy: number): Promise<void> {
    await this.#table.update(id, { leavingSince: Date.now(), leaveBy });
  }

  async rejoin(id: string): Promise<void> {
    await this.#table.update(id, { leavingSince: undefined, leaveBy: undefined });
  }

  /** Records that the instance is stopping, before anything acts on that. */
  async markStopping(id: string, reason: string, failed = false): Promise<void> {
    const { readyAt } = this.record(id);
    const stopReason = failed && readyAt === undefined ? `${reason}: ${this.#whyNotReady(id)}` : reason;
    await this.#table.update(id, { stoppingSince: Date.now(), stopReason, failed });
  }

  async terminate(id: string): Promise<void> {
    this.#table.signal(id, 'SIGTERM');
    await this.#table.update(id, { signalledAt: Date.now() });
  }

  kill(id: string): void {
    this.#table.signal(id, 'SIGKILL');
  }

  /**
   * Stops an instance as part of shutting down the application.
   * @param within the time in ms until it is killed
   */
  async end(id: string, within: number, hurry: AbortSignal): Promise<void> {
    if (!this.#table.isRunning(id)) return;
    await this.markStopping(id, 'the application was ended');
    await this.terminate(id);
    await this.#table.untilEnded(id, within, hurry);
  }

  async forget(id: string): Promise<void> {
    await this.#table.forget(id);
  }

  /**
   * Returns an instance's record.
   * @throws OperationError when there is none
   */
  record(id: string): ProcessRecord {
    const record = this.#table.get(id);
    if (record === undefined) throw new OperationError(`there is no instance ${id}`);
    return record;
  }

  close(): void {
    for (const { watch } of this.#watches.values()) watch.stop();
    this.#watches.clear();
  }

  #whyNotReady(id: string): string {
    const record = this.record(id);
    const heard = listenedOn(findMarked(record.mark).map(({ pid }) => pid));
    return whyNotReady(record, this.#watches.get(id)?.watch.report.problem, heard);
  }

  async #choosePort(id: string): Promise<number> {
    const reserved = new Set([
      ...this.#table.all().flatMap(({ port, sessionPort = port }) => [port, sessionPort]),
      ...this.#promised,
    ]);
    const spread = createHash('sha256').update(`${this.#scope}/${id}`).digest().readUInt32BE();
    const port = await choosePort(HOST, reserved, spread);
    // A concurrent start may have chosen the same port in the meantime.
    if (this.#promised.has(port)) return this.#choosePort(id);
    this.#promised.add(port);
    return port;
  }

  #health(record: ProcessRecord, health: Health | undefined): HealthWatch['report'] | undefined {
    if (record.exitedAt !== undefined || health === undefined) return undefined;
    const known = this.#watches.get(record.id);
    if (known?.mark === record.mark) {
      known.watch.askBy(health);
      return known.watch.report;
    }
    const changed = (): void => void this.#changed(record);
    const watch =
      record.port === NO_PORT ? new WorkerWatch(record, changed) : new HealthWatch(record, health, changed);
    this.#watches.set(record.id, { mark: record.mark, watch });
    return watch.report;
  }

  async #changed({ id, mark }: ProcessRecord): Promise<void> {
    const record = this.#table.get(id);
    const ready = this.#watches.get(id)?.watch.report.ready === true;
    if (record?.mark === mark && ready && record.readyAt === undefined)
      await this.#table.update(id, { readyAt: Date.now() });
    this.#onChange();
  }

  #endWatches(records: readonly ProcessRecord[]): void {
    const living = new Set(records.filter((r) => r.exitedAt === undefined).map((r) => r.mark));
    for (const [id, { mark, watch }] of this.#watches) {
      if (living.has(mark)) continue;
      watch.stop();
      this.#watches.delete(id);
    }
  }
}

/** Returns the path of the log file of an instance or a component. */
export function logFile(logs: string, id: string): string {
  return join(logs, `${id}.log`);
}
