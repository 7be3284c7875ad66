/** A member's server, which runs as a child of its agent on its own data or on a clone. */
import { existsSync } from 'node:fs';
import { readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { OperationError, sleep, withSilenceLimit } from '@holdfast/base';
import { readIfThere, writeFileSafely } from '@holdfast/base/files';
import { bootId, diskBytes } from '@holdfast/base/processes';
import { ServerSession } from '@holdfast/mariadb';
import type { Account } from '@holdfast/mariadb/accounts';
import type { ChildServer } from '../server/child-server.ts';
import { readStampFile, recordMismatch, storedData, writeStamp } from '../server/data-stamp.ts';
import { blamesData, brokenTable } from '../recovery/corruption.ts';
import { GALERA, type DataReport } from '../recovery/data-report.ts';
import { volumeOf } from '../server/volume.ts';
import type { ServerSupervisor } from '../server/server-supervisor.ts';
import { rollBackPrepared } from '../server/binlog-recovery.ts';
import { serverPaths } from '../server/server-config.ts';
import { clonedPosition, receiveClone, settleSwap, type CloneChoice, type CloneTarget } from './clone.ts';
import type { MemberAddress, MemberServer } from './member.ts';
import { relaxedFiles, type RelaxedFiles } from '../recovery/relaxed-files.ts';
import { relayLogs, replayRelayLog } from '../recovery/relay-replay.ts';
import { sequenceOf } from '../replication/gtid.ts';
import { GROUP_CERTIFICATE } from '../accounts/database-accounts.ts';
import { CANNOT_ROLL_BACK, diagnose } from '../programs/diagnosis.ts';
import { isRunning } from '../server/server-process.ts';
import { ToolFailure } from '../programs/tools.ts';

/** How long a starting server may neither respond nor use its disk, in ms. Crash recovery may take any time. */
const START_SILENCE = 600_000;
/** A disk with fewer free bytes than this counts as full. */
const MIN_FREE_BYTES = 1_048_576;
const POLL = 20;
const CONNECT_TIMEOUT = 2_000;
const SWAP_POLL = 500;
const CHECK_TIMEOUT = 60_000;
const SHUTDOWN_TIMEOUT = 30_000;
/** After this many consecutive failed starts with no other explanation, the data counts as corrupt. */
const FAILED_STARTS = 2;

/** The settings of one start, from which the server's options are generated. */
export interface ServerStart {
  readonly as: 'primary' | 'replica';
  readonly runId: string;
  readonly isAgentsFirst: boolean;
}

export interface AgentServerDependencies {
  readonly child: ChildServer;
  readonly supervisor: ServerSupervisor;
  readonly target: CloneTarget;
  readonly socketPath: string;
  /** The file with the platform's record of the database, if it keeps one. */
  readonly recordFile: string | undefined;
  /** Returns the administrator account that the server currently has. */
  readonly admin: () => Promise<Account>;
  /** Returns the members' shared certificate, if there is one. */
  readonly certificate: () => Promise<string>;
  /** Called once the process has been spawned. */
  readonly onStarted: (pid: number) => Promise<void>;
  /** Called when a clone is complete, before it replaces the data of a former replica or primary. */
  readonly onReplace: (from: MemberAddress) => Promise<void>;
  readonly signal: AbortSignal;
}

/** Returns the path of the file that says which multi-server database the data in `folder` belongs to. */
export function historyFile(folder: string): string {
  return join(folder, 'history');
}

export class AgentServer implements MemberServer {
  readonly #deps: AgentServerDependencies;
  /** The certificate that the server has loaded. */
  #certificate: string | undefined;
  /** The cached report from the files, as of the server's start or their last write. */
  #stored: DataReport | undefined;
  /** The system tablespace that the running server has open, and whether it was still in place at the last poll. */
  #opened: { readonly file: string | undefined; readonly at: number; readonly isThere: boolean } | undefined;
  /** Resolves when a clone that the previous agent was installing is in place, or undone. */
  #settled: Promise<void> | undefined;
  #hasStarted = false;
  #failedStarts = 0;
  #damage: string | undefined;
  readonly relaxed: RelaxedFiles;
  obstacle: string | undefined;
  /** The settings of the most recent start. */
  lastStart: ServerStart | undefined;

  constructor(deps: AgentServerDependencies) {
    this.#deps = deps;
    this.relaxed = relaxedFiles(serverPaths(deps.target.folder).data);
  }

  get isRunning(): boolean {
    return isRunning(this.#deps.child.run);
  }

  get ended(): Promise<void> {
    return this.#deps.child.exited;
  }

  async describe(): Promise<DataReport> {
    const stored = (this.isRunning ? this.#stored : undefined) ?? (await this.#read());
    const damage = this.#damage ?? this.#deps.child.corruption ?? (await this.#swapped());
    return stored.hasData ? { ...stored, damage } : stored;
  }

  /**
   * Detects a volume that was emptied or swapped. The server keeps using its open files, and loses them when it exits.
   */
  async #swapped(): Promise<string | undefined> {
    if (!this.isRunning || this.#opened === undefined) return undefined;
    if (performance.now() - this.#opened.at > SWAP_POLL) {
      const { file } = this.#opened;
      this.#opened = { file, at: performance.now(), isThere: (await this.#systemTablespace()) === file };
    }
    return this.#opened.isThere
      ? undefined
      : 'its data directory was removed or replaced while it was running';
  }

  async #systemTablespace(): Promise<string | undefined> {
    const found = await stat(join(serverPaths(this.#deps.target.folder).data, 'ibdata1')).catch(
      () => undefined,
    );
    return found && `${found.dev} ${found.ino}`;
  }

  /** The stamp takes precedence over the history file, which is outside the data directory and may outlive it. */
  async #read(): Promise<DataReport> {
    const { target, recordFile } = this.#deps;
    this.#settled ??= settleSwap(target.folder).catch(() => undefined);
    await this.#settled;
    const stored = await storedData(target.folder);
    const { hasData, stamp } = stored;
    const noted = await readIfThere(this.#history);
    const history = noted === GALERA ? GALERA : (stamp?.history ?? noted);
    const record = recordFile === undefined ? undefined : await readStampFile(recordFile);
    const about = { hasData, recordMismatch: recordMismatch(record, stored) };
    return hasData && stamp?.isSingle !== true ? { ...about, history, epoch: stamp?.epoch } : about;
  }

  noteDamage(damage: string): void {
    this.#damage = damage;
  }

  acceptDamage(): void {
    this.#damage = undefined;
    this.#failedStarts = 0;
    this.obstacle = undefined;
    this.#deps.child.corruption = undefined;
  }

  /**
   * Records that a server failed on this data.
   * @param exit the reason, from `diagnose`
   */
  noteFailure(exit: string): void {
    this.obstacle = exit.includes(CANNOT_ROLL_BACK) ? exit : undefined;
    if (this.obstacle !== undefined || !blamesData(exit)) return;
    this.#failedStarts += 1;
    if (this.#failedStarts >= FAILED_STARTS) this.#damage = exit;
  }

  async hasRoom(): Promise<boolean> {
    const { free = Infinity } = (await volumeOf(this.#deps.target.folder)) ?? {};
    return free > MIN_FREE_BYTES;
  }

  async noteHistory(history: string | null, epoch: number): Promise<void> {
    if (history === null) return;
    await writeFileSafely(this.#history, history);
    await this.#noteBoot();
    // A clone is stamped with an epoch once it follows a primary.
    if (epoch > 0) await rm(this.#outrun, { force: true });
    await this.stamp(history, epoch);
  }

  async #noteBoot(): Promise<void> {
    if ((await readIfThere(this.#boot)) !== bootId()) await writeFileSafely(this.#boot, bootId());
  }

  /** Marks the data as Galera's, so that a replication member does not mistake it for its own. */
  async noteGalera(): Promise<void> {
    await writeFileSafely(this.#history, GALERA);
  }

  async stamp(history: string, epoch: number): Promise<void> {
    await writeStamp(this.#deps.target.folder, { history, epoch, isSingle: false });
    this.#stored = await this.#read();
  }

  async start(as: ServerStart['as'], runId: string): Promise<void> {
    const { supervisor, child, onStarted } = this.#deps;
    const { folder } = this.#deps.target;
    // A replica has only what a primary sent it, so truncating its binary log could drop acknowledged writes.
    const wasReplica = (await relayLogs(folder)).length > 0;
    await this.#writeCertificate();
    // A clean shutdown removes the pid file and flushes the relay log to disk.
    if (!wasReplica || !existsSync(join(serverPaths(folder).data, 'mariadbd.pid')))
      await rm(this.#boot, { force: true });
    this.lastStart = { as: wasReplica ? 'primary' : as, runId, isAgentsFirst: !this.#hasStarted };
    this.#opened = undefined;
    await supervisor.start().catch((error: unknown) => {
      // Before an upgrade, another server is the first to open the data.
      if (error instanceof ToolFailure)
        this.noteFailure(diagnose({ code: 1, signal: error.signal, log: error.stderr }));
      throw error;
    });
    this.#hasStarted = true;
    this.#opened = { file: await this.#systemTablespace(), at: 0, isThere: true };
    this.#stored = await this.#read();
    await onStarted(child.pid ?? 0);
    await withSilenceLimit(START_SILENCE, (silence) => this.#untilResponding(silence), this.#activity);
  }

  readonly #activity = (): number => diskBytes(this.#deps.child.pid ?? 0);

  async #untilResponding(silence: AbortSignal): Promise<void> {
    const { child, admin, signal } = this.#deps;
    const isGalera = (await readIfThere(this.#history)) === GALERA;
    const limit = AbortSignal.any([signal, silence]);
    for (;;) {
      if (!this.isRunning) {
        const exit = child.run?.exit ?? 'MariaDB has exited';
        // A Galera server also stops when it cannot join, which says nothing about its data.
        if (!isGalera || exit.includes('is damaged')) this.noteFailure(exit);
        throw new OperationError(exit);
      }
      limit.throwIfAborted();
      const session = await this.connect(await admin(), CONNECT_TIMEOUT).catch(() => undefined);
      if (session !== undefined) {
        await this.#setClonePosition(session, isGalera).finally(() => session.close());
        return this.#checkTables();
      }
      await sleep(POLL);
    }
  }

  async #checkTables(): Promise<void> {
    const session = await this.connect(await this.#deps.admin(), CHECK_TIMEOUT);
    this.#failedStarts = 0;
    this.obstacle = undefined;
    this.#damage = await brokenTable(session, () => performance.now()).finally(() => session.close());
  }

  /**
   * Writes the certificate beside the data directory. The server opens it by a relative path, which keeps working if
   * the folder is moved.
   */
  async #writeCertificate(): Promise<void> {
    const certificate = await this.#deps.certificate();
    await writeFileSafely(join(this.#deps.target.folder, GROUP_CERTIFICATE), certificate);
    this.#certificate = certificate;
  }

  /** Makes the running server reload the certificate if it has changed. */
  async followCertificate(): Promise<void> {
    const { certificate, admin } = this.#deps;
    const before = this.#certificate;
    if (!this.isRunning || (await certificate()) === before) return;
    await this.#writeCertificate();
    try {
      const session = await this.connect(await admin(), CONNECT_TIMEOUT);
      await session.run('FLUSH LOCAL SSL').finally(() => session.close());
    } catch (error) {
      // Restoring the old value makes the next call retry.
      this.#certificate = before;
      throw error;
    }
  }

  /** Shuts the server down cleanly, or kills it if that takes too long. */
  shutDown(): Promise<void> {
    return this.#deps.supervisor.stop(SHUTDOWN_TIMEOUT, this.#deps.signal);
  }

  kill(): void {
    if (this.isRunning) this.#deps.child.signal('SIGKILL');
  }

  connect(account: Account, timeout: number): Promise<ServerSession> {
    return ServerSession.open(this.#deps.socketPath, account, timeout);
  }

  async replay(server: ServerSession): Promise<void> {
    const { target, socketPath, admin } = this.#deps;
    await replayRelayLog(server, { ...target, socketPath, admin: await admin(), activity: this.#activity });
    if (existsSync(this.#outrun))
      throw new OperationError('it went on acknowledging writes while its clone was taken');
    const before = await readIfThere(this.#boot);
    // MariaDB acknowledges a write before it syncs the relay log, so the tail of that log is lost if the host crashes.
    if (before !== undefined && before !== bootId())
      throw new OperationError('its host has crashed since, so the end of its relay log may be missing');
    await this.#noteBoot();
  }

  async cloneFrom(member: MemberAddress, choice: CloneChoice): Promise<void> {
    const { target, onReplace, signal } = this.#deps;
    const inspect = async (clone: string): Promise<string> => {
      const position = await clonedPosition(clone);
      await rollBackPrepared(clone, target, signal);
      if (![undefined, GALERA].includes(await readIfThere(this.#history))) await onReplace(member);
      if (choice.staged !== undefined) await writeFileSafely(this.#outrun, '');
      return position;
    };
    const position = await receiveClone(member, target, { inspect, ...choice }, signal);
    this.acceptDamage();
    await writeFileSafely(this.#clonePosition, position);
  }

  /**
   * Sets the replication position of a fresh clone, which a primary's data does not have. A replica's data has it, and is
   * exact. mariadb-backup records a position from the donor's memory, which lags behind commits in parallel replication.
   */
  async #setClonePosition(session: ServerSession, isGalera: boolean): Promise<void> {
    const position = await readFile(this.#clonePosition, 'utf8').catch(() => undefined);
    if (position === undefined) return;
    if (sequenceOf(position) >= sequenceOf(await session.text('@@GLOBAL.gtid_slave_pos')))
      await session.rows('SET GLOBAL gtid_slave_pos = ?', [position]);
    // Without a state, its new binary log would refuse a replica that has exactly the clone's position. The value has to be a literal,
    // because the server hangs if this statement reads a variable.
    const applied = await session.text('@@GLOBAL.gtid_slave_pos');
    if (!isGalera && applied !== '' && (await session.text('@@gtid_binlog_state')) === '')
      await session.rows('SET GLOBAL gtid_binlog_state = ?', [applied]);
    await rm(this.#clonePosition, { force: true });
  }

  get #history(): string {
    return historyFile(this.#deps.target.folder);
  }

  /** The file with the host's boot id from when the relay log was last known to be complete. */
  get #boot(): string {
    return join(this.#deps.target.folder, 'relay-boot-id');
  }

  /** This file says that the data is a clone which may lack writes that the former data had, so it is no witness in an election. */
  get #outrun(): string {
    return join(this.#deps.target.folder, 'clone-is-older');
  }

  get #clonePosition(): string {
    return join(this.#deps.target.folder, 'copied-at');
  }
}
