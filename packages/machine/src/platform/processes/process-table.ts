/**
 * The processes of one application. Each starts in its own session with its output in a file, so it outlives the
 * controller, and the next controller adopts it by pid and start time. A pid is only signalled if it still belongs to
 * the same process.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { defined, failuresAfter, sleep } from '@holdfast/base';
import {
  findMarked,
  identify,
  isAlive,
  signalProcess,
  TAG_VARIABLE,
  type ProcessIdentity,
} from '@holdfast/base/processes';
import { hasNonShellNames } from '@holdfast/base/text';
import { openLog } from './log-file.ts';
import { readRecords, removeRecord, writeRecord, type ProcessRecord } from './process-record.ts';
import { CLEAN_EXIT, describeExit } from '../instances/worker-exit.ts';

export interface ProcessCommand {
  readonly program: string;
  readonly args: readonly string[];
  /** The whole environment of the process, except for its tag. */
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  /** The file that its output is appended to. */
  readonly output: string;
}

/** The fields of a record that the caller of `start` provides. */
export type NewRecord = Pick<ProcessRecord, 'id' | 'host' | 'port'> &
  Partial<
    Pick<
      ProcessRecord,
      | 'service'
      | 'ordinal'
      | 'template'
      | 'role'
      | 'structure'
      | 'sessionPort'
      | 'primaryPort'
      | 'namedPorts'
      | 'isTcp'
      | 'stopSignal'
      | 'stopWithin'
      | 'outputFrom'
    >
  >;

/** The read-only part of the table. */
export type ProcessView = Pick<ProcessTable, 'all' | 'get' | 'isRunning'>;

/** The polling interval for adopted processes, in ms. They are not our children, so their exit raises no event. */
const ADOPTED_POLL = 200;
/** One in this many polls verifies the identities of the adopted processes. */
const THOROUGH_EVERY = 25;
const END_POLL = 20;

export class ProcessTable {
  readonly #folder: string;
  readonly #markPrefix: string;
  readonly #now: () => number;
  readonly #records = new Map<string, ProcessRecord>();
  readonly #adopted = new Set<string>();
  #polls = 0;
  readonly #listeners = new Set<() => void>();
  /** The pending write of each record, which keeps its writes in order. */
  readonly #writes = new Map<string, Promise<void>>();
  #poll: NodeJS.Timeout | undefined;

  /** @param scope identifies the application on this machine, and is part of each process's tag */
  constructor(folder: string, scope: string, now: () => number = Date.now) {
    this.#folder = folder;
    this.#markPrefix = `${scope}/`;
    this.#now = now;
  }

  /**
   * Reads the records and adopts the running processes. It must be called first, and by only one controller.
   * @param isOwn returns whether a process without a record was started from this folder
   */
  async open(isOwn: (pid: number) => boolean = () => false): Promise<void> {
    const records = await readRecords(this.#folder);
    for (const record of records) await this.#adopt(record);
    const known = new Set(records.map((record) => record.mark));
    // A record is written before its process starts, so these processes are left over from deleted records.
    for (const { pid, mark } of findMarked(this.#markPrefix))
      if (!known.has(mark) && isOwn(pid)) signalProcess(pid, 'SIGKILL');
    if (this.#adopted.size > 0)
      this.#poll = setInterval(() => void this.#pollAdopted(), ADOPTED_POLL).unref();
  }

  all(): ProcessRecord[] {
    return [...this.#records.values()];
  }

  get(id: string): ProcessRecord | undefined {
    return this.#records.get(id);
  }

  /** Returns whether the process is running or being started. */
  isRunning(id: string): boolean {
    const record = this.#records.get(id);
    return record !== undefined && record.exitedAt === undefined;
  }

  /** Starts a process. Any earlier process with this id must have exited. */
  async start(about: NewRecord, command: ProcessCommand): Promise<void> {
    const mark = `${this.#markPrefix}${about.id}/${randomBytes(9).toString('base64url')}`;
    const { failures = 0, exit } = this.#records.get(about.id) ?? {};
    await this.#save({ ...about, mark, startedAt: this.#now(), failures, ...defined({ lastExit: exit }) });
    try {
      await this.#spawn(about.id, command, mark);
    } catch (error) {
      // No exit event will come, so the record would otherwise claim forever that the process is running.
      await this.#recordExit(
        about.id,
        `could not be started: ${error instanceof Error ? error.message : String(error)}`,
      );
      throw error;
    }
  }

  async #spawn(id: string, command: ProcessCommand, mark: string): Promise<void> {
    const log = await openLog(command.output);
    try {
      const needsBash = command.program === '/bin/sh' && hasNonShellNames(Object.keys(command.env));
      const child = spawn(needsBash ? '/bin/bash' : command.program, command.args, {
        cwd: command.cwd,
        env: { ...command.env, [TAG_VARIABLE]: mark },
        detached: true,
        stdio: ['ignore', log.fd, log.fd],
      });
      this.#watch(id, child);
      const identity = child.pid === undefined ? undefined : identify(child.pid);
      if (identity !== undefined) await this.update(id, { identity });
    } finally {
      await log.close();
    }
  }

  /** Updates a process's record. */
  async update(id: string, change: Partial<ProcessRecord>): Promise<void> {
    const record = this.#records.get(id);
    if (record !== undefined) await this.#remember({ ...record, ...change });
  }

  /** Resets the failure counts, so that processes in backoff are restarted immediately. */
  async forgive(): Promise<void> {
    for (const { id, failures } of this.all()) if (failures > 0) await this.update(id, { failures: 0 });
  }

  /** Deletes the record of a process that has exited. */
  async forget(id: string): Promise<void> {
    if (this.isRunning(id)) return;
    this.#records.delete(id);
    await this.#inOrder(id, () => removeRecord(this.#folder, id));
  }

  /** Signals the process group, if the pid still belongs to the same process. */
  signal(id: string, signal: NodeJS.Signals): void {
    const identity = this.#records.get(id)?.identity;
    if (identity !== undefined && this.isRunning(id)) signalGroup(identity, signal);
  }

  /** Waits for a signalled process to exit. It is killed after `within` ms, or once `hurry` is aborted. */
  async untilEnded(id: string, within: number, hurry: AbortSignal): Promise<void> {
    const limit = AbortSignal.any([hurry, AbortSignal.timeout(within)]);
    while (this.isRunning(id)) {
      if (limit.aborted) this.signal(id, 'SIGKILL');
      await sleep(END_POLL);
    }
  }

  /** Signals only the process itself, for programs that manage their own children. */
  signalLeader(id: string, signal: NodeJS.Signals): void {
    const identity = this.#records.get(id)?.identity;
    if (identity !== undefined && isAlive(identity)) signalProcess(identity.pid, signal);
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Stops watching. The processes keep running. */
  async close(): Promise<void> {
    clearInterval(this.#poll);
    this.#listeners.clear();
    await Promise.all(this.#writes.values());
  }

  async #adopt(record: ProcessRecord): Promise<void> {
    const identity = record.identity ?? findStarted(record.mark);
    this.#records.set(record.id, identity === undefined ? record : { ...record, identity });
    if (record.exitedAt !== undefined) return;
    if (identity !== undefined && isAlive(identity)) this.#adopted.add(record.id);
    else await this.#recordExit(record.id, 'ended while no controller ran');
  }

  #watch(id: string, child: ChildProcess): void {
    child.once('error', (error) => void this.#recordExit(id, `could not be started: ${error.message}`));
    child.once('exit', (code, signal) => {
      void this.#recordExit(id, signal === null ? `exit code ${code}` : `ended by ${signal}`);
    });
    child.unref();
  }

  async #pollAdopted(): Promise<void> {
    const isThorough = ++this.#polls % THOROUGH_EVERY === 0;
    for (const id of this.#adopted) {
      const identity = this.#records.get(id)?.identity;
      // This link is gone even for a zombie, and costs a tenth of the full check. Only that notices a reused pid.
      if (!isThorough && existsSync(`/proc/${identity?.pid}/root`)) continue;
      if (identity === undefined || !isAlive(identity)) await this.#recordExit(id, 'ended');
    }
  }

  async #recordExit(id: string, exit: string): Promise<void> {
    const record = this.#records.get(id);
    this.#adopted.delete(id);
    if (record === undefined || record.exitedAt !== undefined) return;
    for (const left of findMarked(record.mark)) signalProcess(left.pid, 'SIGKILL');
    const exitedAt = this.#now();
    const how = record.stopReason ?? describeExit(record, exit, exitedAt);
    const remembered = this.#remember({
      ...record,
      exitedAt,
      exit: how,
      failures: how === CLEAN_EXIT ? 0 : failuresAt(record, exitedAt),
    });
    // Listeners are called before the write finishes, because users are waiting for the reaction. If the write is lost,
    // the next controller detects the exit itself.
    for (const listener of this.#listeners) listener();
    await remembered;
  }

  /**
   * Like `#save`, but ignores errors, because a full disk must not stop the controller. This controller has the record
   * in memory, and the next one inspects the process itself.
   */
  async #remember(record: ProcessRecord): Promise<void> {
    await this.#save(record).catch(() => undefined);
  }

  async #save(record: ProcessRecord): Promise<void> {
    this.#records.set(record.id, record);
    await this.#inOrder(record.id, () => writeRecord(this.#folder, record));
  }

  async #inOrder(id: string, write: () => Promise<void>): Promise<void> {
    const done = (this.#writes.get(id) ?? Promise.resolve()).then(write);
    this.#writes.set(
      id,
      done.catch(() => undefined),
    );
    await done;
  }
}

/** A requested stop does not count as a failure. */
function failuresAt(record: ProcessRecord, exitedAt: number): number {
  const isRequested = record.stoppingSince !== undefined && record.failed !== true;
  return isRequested ? record.failures : failuresAfter(record, exitedAt);
}

/** Returns the leader among the processes that carry the tag. */
function findStarted(mark: string): ProcessIdentity | undefined {
  const found = findMarked(mark).find(({ leads }) => leads);
  return found && identify(found.pid);
}

function signalGroup(identity: ProcessIdentity, signal: NodeJS.Signals): void {
  if (isAlive(identity)) signalProcess(-identity.pid, signal);
}
