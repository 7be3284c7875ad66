/** Runs the instances of all services as processes on this machine. */
import { join } from 'node:path';
import { defined, OperationError } from '@holdfast/base';
import { findMarked, listenedOn } from '@holdfast/base/processes';
import { shellCommand } from '@holdfast/base/text';
import type { InstanceObservation } from '@holdfast/engine/platform';
import { portVariable, type Service } from '@holdfast/spec';
import { keepHealthOutput } from './health-output.ts';
import { HealthWatch, probedAddress, type HealthReport } from './health-watch.ts';
import { observeInstance } from './instance-state.ts';
import { choosePort } from '../ports/ports.ts';
import { releasePorts, reservePort } from '../ports/reservations.ts';
import { sizeOf } from '../processes/log-file.ts';
import type { ProcessRecord } from '../processes/process-record.ts';
import type { ProcessTable } from '../processes/process-table.ts';
import { scopeOf, type StateFolder } from '../state/state-folder.ts';
import { instanceSetting, type ActiveService } from './instance-setting.ts';
import type { ProcessSetting } from './probe.ts';
import { createVolumes } from './service-inputs.ts';
import { SlowStarts } from './slow-starts.ts';
import { whyNotReady } from './why-not-ready.ts';
import { CLEAN_EXIT, NO_PORT, WORKER_STARTED_AFTER } from './worker-exit.ts';

const HOST = '127.0.0.1';

interface InstancePlace {
  /** The folder of `holdfast.yaml`. */
  readonly folder: string;
  readonly state: StateFolder;
}

type InstancePorts = Pick<ProcessRecord, 'port' | 'sessionPort' | 'namedPorts'>;

/** A worker has no port, so only a command can check it. */
function canProbe({ port }: ProcessRecord, { check }: Service['health']): boolean {
  return port !== NO_PORT || check?.kind === 'command';
}

function healthOf(
  record: ProcessRecord,
  { service, template, oldHealth = service.health }: ActiveService,
): Service['health'] {
  return record.template === template ? service.health : oldHealth;
}

function portsIn({ port, sessionPort = port, namedPorts = {} }: InstancePorts): number[] {
  return [port, sessionPort, ...Object.values(namedPorts)];
}

export class MachineInstances {
  readonly #table: ProcessTable;
  readonly #place: InstancePlace;
  readonly #onChange: () => void;
  readonly #watches = new Map<string, { mark: string; watch: HealthWatch | WorkerWatch }>();
  readonly #slowStarts = new SlowStarts();

  #services: ReadonlyMap<string, ActiveService> = new Map();

  constructor(table: ProcessTable, place: InstancePlace, onChange: () => void) {
    this.#table = table;
    this.#place = place;
    this.#onChange = onChange;
  }

  /** Returns all instances. Those of `services` include their health. */
  observe(services: readonly ActiveService[]): InstanceObservation[] {
    const records = this.#table.all().filter((record) => record.service !== undefined);
    this.#services = new Map(services.map((active) => [active.service.name, active]));
    this.#endWatches(records);
    // Adopted instances have no reservations yet.
    for (const record of records)
      for (const port of portsIn(record))
        if (port !== NO_PORT) void reservePort(port, this.#portOwner(record.id));
    const heldUp = this.#slowStarts.observe(
      records.filter(({ service = '' }) => this.#services.get(service)?.service.hasStartLimit !== true),
    );
    return records.map((record) => ({
      ...observeInstance(record, this.#health(record)),
      ...defined({ heldUp: heldUp.get(record.mark) }),
    }));
  }

  async start(active: ActiveService, ordinal: number): Promise<void> {
    const { service, template } = active;
    const { name, run, isTcp, stopSignal } = service;
    const id = `${name}-${ordinal}`;
    if (run === undefined || this.#table.isRunning(id)) return;
    const { state } = this.#place;
    await createVolumes(service, state, ordinal);
    releasePorts(this.#portOwner(id));
    const record = {
      id,
      host: HOST,
      ...(await this.#choosePorts(id, service)),
      service: name,
      ordinal,
      template,
      stopWithin: service.stop,
      ...defined({ isTcp, stopSignal }),
    };
    const setting = instanceSetting(active, record, this.#place);
    const output = logFile(state.logs, id);
    const last = this.#table.get(id);
    const outputFrom =
      (last !== undefined && last.failures > 0 ? last.outputFrom : undefined) ?? (await sizeOf(output));
    await this.#table.start(
      { ...record, outputFrom },
      { ...shellCommand(run, stopSignal), ...setting, output },
    );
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
    this.#table.signal(id, this.#table.get(id)?.stopSignal ?? 'SIGTERM');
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
    releasePorts(this.#portOwner(id));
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
    const { problem } = this.#watches.get(id)?.watch.report ?? {};
    const health = this.#services.get(record.service ?? '')?.service.health;
    if (health?.check?.kind === 'command' && problem !== undefined) return problem;
    if (health?.portName === undefined) return whyNotReady(record, problem, heard);
    return whyNotReady(probedAddress(record, health), problem, heard, portVariable(health.portName));
  }

  async #choosePorts(id: string, { isWorker, stateful, ports }: Service): Promise<InstancePorts> {
    const owner = this.#portOwner(id);
    const excluded = new Set(this.#table.all().flatMap(portsIn));
    const choose = (seed: string): Promise<number> => choosePort({ host: HOST, owner, seed, excluded });
    const port = isWorker ? NO_PORT : await choose(owner);
    const sessionPort = stateful?.handoff === true ? await choose(`${owner} sessions`) : undefined;
    const named = Object.keys(ports ?? {}).map(
      async (name) => [name, await choose(`${owner} ${name}`)] as const,
    );
    return {
      port,
      ...defined({ sessionPort, namedPorts: ports && Object.fromEntries(await Promise.all(named)) }),
    };
  }

  #portOwner(id: string): string {
    return `${scopeOf(this.#place.state)}/${id}`;
  }

  #health(record: ProcessRecord): HealthWatch['report'] | undefined {
    const active = this.#services.get(record.service ?? '');
    if (record.exitedAt !== undefined || active === undefined) return undefined;
    const { name } = active.service;
    const health = healthOf(record, active);
    const isProbed = canProbe(record, health);
    const known = this.#watches.get(record.id);
    if (known?.mark === record.mark && known.watch instanceof HealthWatch === isProbed) {
      known.watch.askBy(health);
      return known.watch.report;
    }
    const changed = (): void => void this.#changed(record);
    known?.watch.stop();
    const setting = (): ProcessSetting =>
      instanceSetting(this.#services.get(name) ?? active, record, this.#place);
    const onOutput = (text: string): void =>
      void keepHealthOutput(this.#place.state.logs, record.id, text, health.check?.kind === 'command');
    const watch = isProbed
      ? new HealthWatch({ ...record, setting, onOutput }, health, changed)
      : new WorkerWatch(record, changed);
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

/** Watches a worker, which cannot be probed. It is ready once it has kept running for a moment. */
class WorkerWatch {
  readonly #timer: NodeJS.Timeout;
  #report: HealthReport;

  constructor({ startedAt, lastExit }: ProcessRecord, onChange: () => void) {
    this.#report = { hung: false, since: startedAt };
    // Without this, an application whose workers exit every few seconds would hardly ever be ready.
    const wait = lastExit === CLEAN_EXIT ? 0 : WORKER_STARTED_AFTER;
    const left = Math.max(0, Math.min(wait, startedAt + wait - Date.now()));
    this.#timer = setTimeout(() => {
      this.#report = { ready: true, hung: false, since: Date.now() };
      onChange();
    }, left).unref();
  }

  get report(): HealthReport {
    return this.#report;
  }

  /** A worker has no probe settings. */
  askBy(): void {}

  stop(): void {
    clearTimeout(this.#timer);
  }
}
