/**
 * Probes one instance's readiness and liveness: often until it is first ready, then every two seconds. A single failure
 * changes nothing; only consecutive failures do.
 */
import { sleep, untilTick } from '@holdfast/base';
import type { Service } from '@holdfast/spec';
import { commandProbe, connectProbe, probe, type ProcessSetting } from './probe.ts';

export interface HealthReport {
  /** Undefined until the first probe has finished. */
  readonly ready?: boolean;
  readonly hung: boolean;
  /** When `ready` last changed, in ms since the epoch. */
  readonly since: number;
  /** The result of the last failed probe. */
  readonly problem?: string;
}

/** The intervals between probes, in ms. */
export interface ProbeIntervals {
  /** The readiness interval until the instance is first ready. */
  readonly starting: number;
  readonly ready: number;
  /** The liveness interval while the instance is ready. */
  readonly live: number;
}

const PROBE_INTERVALS: ProbeIntervals = { starting: 50, ready: 2_000, live: 10_000 };
/** The numbers of consecutive failures after which an instance counts as unready or hung. */
const UNREADY_AFTER = 2;
const HUNG_AFTER = 3;

/** Starting a process costs far more than a request, so a command is repeated after at least this many ms. */
const COMMAND_INTERVAL = 500;

export interface ProbedInstance {
  readonly host: string;
  readonly port: number;
  readonly namedPorts?: Readonly<Record<string, number>> | undefined;
  /** Returns the setting in which `health.command` runs. */
  readonly setting?: () => ProcessSetting;
  /** Receives the output or the body of a failing readiness check when it changes, and an empty text once that is outdated. */
  readonly onOutput?: (text: string) => void;
}

/** An instance from before the file named another port does not have it. */
export function probedAddress(
  { host, port, namedPorts }: ProbedInstance,
  { portName }: Service['health'],
): { host: string; port: number } {
  return { host, port: (portName === undefined ? undefined : namedPorts?.[portName]) ?? port };
}

export class HealthWatch {
  readonly #instance: ProbedInstance;
  readonly #setting: ProbedInstance['setting'];
  #lastOutput: string | undefined;
  #health: Service['health'];
  readonly #onChange: () => void;
  readonly #intervals: ProbeIntervals;
  readonly #end = new AbortController();
  #report: HealthReport = { hung: false, since: Date.now() };
  #wasReady = false;
  #readyMisses = 0;
  #liveMisses = 0;
  /** When the liveness path was last probed, in ms since the epoch. */
  #lastLivenessProbe = 0;

  constructor(
    instance: ProbedInstance,
    health: Service['health'],
    onChange: () => void,
    pace: ProbeIntervals = PROBE_INTERVALS,
  ) {
    this.#instance = instance;
    this.#setting = instance.setting;
    this.#health = health;
    this.#onChange = onChange;
    this.#intervals = pace;
    this.#onOutput('');
    void this.#run();
  }

  get report(): HealthReport {
    return this.#report;
  }

  /** Updates the probe settings, which change when the file does. */
  askBy(health: Service['health']): void {
    if (health.live === undefined) this.#liveMisses = 0;
    this.#health = health;
  }

  stop(): void {
    this.#end.abort();
  }

  get #address(): { host: string; port: number } {
    return probedAddress(this.#instance, this.#health);
  }

  async #run(): Promise<void> {
    const { signal } = this.#end;
    while (!signal.aborted) {
      await this.#probe();
      const interval = this.#wasReady ? this.#intervals.ready : this.#intervals.starting;
      // Failures count only a whole interval apart.
      const pause = this.#report.problem === undefined ? untilTick(interval) : interval;
      await sleep(
        this.#health.check?.kind === 'command' ? Math.max(pause, COMMAND_INTERVAL) : pause,
        signal,
        { ref: false },
      );
    }
  }

  async #probe(): Promise<void> {
    const unready = await this.#probeReadiness();
    const dead = this.#isLivenessDue(unready) ? await this.#probeLiveness() : undefined;
    if (this.#end.signal.aborted) return;
    this.#readyMisses = unready === undefined ? 0 : this.#readyMisses + 1;
    this.#liveMisses = dead === undefined ? 0 : this.#liveMisses + 1;
    this.#conclude(unready ?? dead);
  }

  async #probeReadiness(): Promise<string | undefined> {
    const { check, ready, timeout } = this.#health;
    if (check === undefined) return probe(this.#address, ready, this.#health, this.#onOutput);
    if (check.kind === 'tcp' || this.#setting === undefined) return connectProbe(this.#address, timeout);
    return commandProbe(check.command, this.#setting(), timeout, this.#onOutput);
  }

  readonly #onOutput = (output: string): void => {
    if (output !== this.#lastOutput) this.#instance.onOutput?.(output);
    this.#lastOutput = output;
  };

  /**
   * An instance that passes its readiness probe is almost certainly alive, so its liveness is probed rarely. Otherwise
   * it is probed every time.
   */
  #isLivenessDue(unready: string | undefined): boolean {
    const due = Date.now() - this.#lastLivenessProbe >= this.#intervals.live;
    return due || unready !== undefined || this.#liveMisses > 0;
  }

  async #probeLiveness(): Promise<string | undefined> {
    const { live } = this.#health;
    this.#lastLivenessProbe = Date.now();
    return live === undefined ? undefined : probe(this.#address, live, this.#health);
  }

  #conclude(problem: string | undefined): void {
    const before = this.#report;
    const isReady = this.#readyMisses === 0;
    if (isReady) this.#onOutput('');
    const keeps = before.ready === true && this.#readyMisses < UNREADY_AFTER;
    const ready = isReady || keeps;
    this.#wasReady ||= ready;
    const hung = this.#liveMisses >= HUNG_AFTER;
    const changed = ready !== before.ready || hung !== before.hung;
    const since = ready === before.ready ? before.since : Date.now();
    this.#report = { ready, hung, since, ...(problem === undefined ? {} : { problem }) };
    if (changed) this.#onChange();
  }
}
