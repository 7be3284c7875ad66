/**
 * Watches every process that the controller has started for Holdfast itself, and kills one that hangs. The plan then starts it as after any
 * exit. The kill is no step, because a step of the same component may be waiting for that very process.
 */
import {
  HANG_TIMING,
  killedText,
  silenceText,
  threadsOf,
  threadsWithChildren,
  untilHung,
  type HangTiming,
} from '@holdfast/base/liveness';
import { PROCESSES, type UnresponsiveProcess } from '@holdfast/engine/status';
import { processNameOf, type RecordedProcess, type ProcessProbe } from './process-probes.ts';
import type { ProcessRecord } from './process-record.ts';
import type { ProcessTable } from './process-table.ts';

/** These have workers. The children of the others are watched on their own, or do work that may take any time. */
const WITH_WORKERS: readonly RecordedProcess[] = ['router', 'service-proxy'];

interface Watch {
  readonly record: ProcessRecord;
  readonly name: RecordedProcess;
  readonly over: AbortController;
  reason?: string | undefined;
  /** What it has last said of its children. */
  ofChildren: readonly string[];
  isKilled?: true;
}

export class MachineHangs {
  readonly #table: ProcessTable;
  readonly #probes: Readonly<Record<RecordedProcess, ProcessProbe>>;
  readonly #onChange: () => void;
  readonly #timing: HangTiming;
  /** By the tag of each run. */
  readonly #watches = new Map<string, Watch>();
  #isActive = false;

  constructor(
    table: ProcessTable,
    probes: Readonly<Record<RecordedProcess, ProcessProbe>>,
    onChange: () => void,
    timing: HangTiming = HANG_TIMING,
  ) {
    this.#table = table;
    this.#probes = probes;
    this.#onChange = onChange;
    this.#timing = timing;
  }

  /** Nothing is watched before this call, so that a dry run kills nothing. */
  start(): void {
    this.#isActive = true;
  }

  stop(): void {
    this.#isActive = false;
    for (const { over } of this.#watches.values()) over.abort();
    this.#watches.clear();
  }

  isSilent(id: string): boolean {
    return this.#watches.get(this.#table.get(id)?.mark ?? '')?.reason !== undefined;
  }

  /** Returns the processes that do not respond, and follows those that have started or exited since the last call. */
  observe(): UnresponsiveProcess[] {
    for (const record of this.#isActive ? this.#table.all() : []) this.#follow(record);
    return [...this.#watches.values()].flatMap(({ record, name, reason, ofChildren, over, isKilled }) => {
      if (!this.#isRunning(record)) {
        over.abort();
        this.#watches.delete(record.mark);
        // A kill is in one observation at least, from which it gets into the log.
        if (isKilled !== true) return [];
      }
      const about = { part: record.id, component: PROCESSES[name].component };
      return (reason === undefined ? ofChildren : [reason]).map((text) => ({ ...about, reason: text }));
    });
  }

  #isRunning({ id, mark }: ProcessRecord): boolean {
    return this.#table.isRunning(id) && this.#table.get(id)?.mark === mark;
  }

  #follow(record: ProcessRecord): void {
    const name = processNameOf(record);
    const pid = record.identity?.pid;
    if (name === undefined || pid === undefined) return;
    if (this.#watches.has(record.mark) || !this.#isRunning(record)) return;
    const watch: Watch = { record, name, over: new AbortController(), ofChildren: [] };
    this.#watches.set(record.mark, watch);
    void this.#watch(watch, pid);
  }

  async #watch(watch: Watch, pid: number): Promise<void> {
    const { record, name, over } = watch;
    const { title } = PROCESSES[name];
    const probe = async (signal: AbortSignal): Promise<void> => {
      const before = watch.ofChildren;
      watch.ofChildren = (await this.#probes[name]({ ...record, pid }, signal)) ?? [];
      if (before.join() !== watch.ofChildren.join()) this.#onChange();
    };
    const onSilence = (cause: string | undefined): void => {
      watch.reason = cause && silenceText(title, cause);
      this.#onChange();
    };
    const read = WITH_WORKERS.includes(name) ? threadsWithChildren : threadsOf;
    const cause = await untilHung({ probe, onSilence, threads: () => read(pid) }, over.signal, this.#timing);
    if (cause === undefined || over.signal.aborted || !this.#isRunning(record)) return;
    watch.reason = killedText(title, cause);
    watch.isKilled = true;
    // The record is changed in memory at once, and a disk that hangs must not hold up the kill.
    void this.#table.update(record.id, { stopReason: 'killed because it hung' });
    this.#table.signal(record.id, 'SIGKILL');
    this.#onChange();
  }
}
