/** The work of the backup process. It can be killed at any moment, because the archive has all of its state. */
import { defined, messageOf, OperationError, pollUntil, sleep, type Log } from '@holdfast/base';
import { ArchiveClock } from '../archive/archive-clock.ts';
import type { Archive } from '../archive/archive.ts';
import type { Base } from '../archive/format.ts';
import { clockPeriods } from '../archive/clock-jumps.ts';
import { shownBase, type RestorableWindow } from '../archive/windows.ts';
import { authorOf, changeClaim, readClaim } from '../archive/writer-claim.ts';
import { openArchive, type Installation } from '../installation.ts';
import { describeOmitted } from '../messages.ts';
import type { BackupStatus, CheckedStatus } from '../report.ts';
import type { SnapshotSummary } from '../volumes/snapshots/take-snapshot.ts';
import { backupHealth } from './backup-health.ts';
import { LogArchiver, Superseded, type WriterSite } from './log-archiver.ts';
import { Housekeeping } from './housekeeping.ts';
import { perMonth } from './request-rate.ts';
import { StateKeeper } from './state-keeper.ts';
import { VolumeKeeper } from './volume-keeper.ts';
import { admitWriter } from './writer-admission.ts';
import { OtherWriter } from '../archive/take-over.ts';

/** All values are in ms. */
const TIMING = {
  reopen: 5_000,
  flush: 20_000,
  lastFlush: 5_000,
  check: 2_000,
  settle: 30_000,
  poll: 20,
} as const;
/** A restore flushes several times, and must not wait long for a store that refuses writes. */
const FLUSH_ATTEMPTS = 3;

const WATCHING = 'waiting about a minute for another writer, in case this machine is a clone';

class CatchingUp extends OperationError {}

interface Session {
  readonly archive: Archive;
  readonly archiver: LogArchiver;
  readonly housekeeping: Housekeeping;
  readonly state: StateKeeper;
  readonly volumes: VolumeKeeper;
  readonly over: AbortController;
}

export class BackupService {
  readonly #installation: Installation;
  readonly #log: Log;
  readonly #openArchive: () => Promise<Archive>;
  readonly #clock: ArchiveClock;
  /** It is steady time, because archive time is not known before the archive has been opened. */
  readonly #startedAt: number;
  #openedAt = 0;
  #session: Session | undefined;
  #last: Session | undefined;
  #refusal: string | undefined;
  #isWatching = false;
  #site: WriterSite | undefined;
  #retry = new AbortController();

  constructor(
    installation: Installation,
    log: Log,
    clock: ArchiveClock = new ArchiveClock(),
    open: () => Promise<Archive> = () => openArchive(installation, {}, { clock }),
  ) {
    this.#installation = installation;
    this.#log = log;
    this.#clock = clock;
    this.#openArchive = open;
    this.#startedAt = clock.uptime;
  }

  /**
   * Runs until the signal is aborted, and then archives what is left.
   * @param site with it, this also ends when the archive has another writer
   */
  async run(signal: AbortSignal, site?: WriterSite): Promise<void> {
    this.#site = site;
    while (!signal.aborted)
      try {
        this.#openedAt = this.#clock.uptime;
        await this.#runSession(await this.#openArchive(), signal);
      } catch (error) {
        if (site !== undefined && error instanceof OtherWriter) return;
        const problem = messageOf(error);
        if (problem !== this.#refusal) this.#log(problem, 'warn');
        if (!(error instanceof Superseded)) this.#refusal = problem;
        this.#retry = new AbortController();
        await sleep(
          error instanceof Superseded ? TIMING.poll : TIMING.reopen,
          AbortSignal.any([signal, this.#retry.signal]),
        );
      }
  }

  async #runSession(archive: Archive, signal: AbortSignal): Promise<void> {
    const installation = this.#installation;
    const log = this.#log;
    const now = (): number => this.#clock.now();
    const writer = await installation.writer();
    const { claim } = installation;
    const onWatch = (): void => {
      this.#isWatching = true;
      this.#refusal = undefined;
    };
    const { head, ...admission } = await admitWriter(archive, installation, { signal, onWatch }).finally(
      () => (this.#isWatching = false),
    );
    const servers = (): ReturnType<Installation['servers']> => installation.servers();
    const { interval } = installation.settings;
    const archiver = new LogArchiver(
      { archive, servers, writer, claim, interval, log, site: this.#site, ...admission },
      head,
    );
    archiver.follower.omitted = (await archive.bases()).at(-1)?.omitted;
    const state = new StateKeeper(installation, archive, archiver);
    const housekeeping = new Housekeeping({
      installation,
      archive,
      archiver,
      log,
      now,
      reopen: () => this.reopen(),
    });
    const volumes = new VolumeKeeper({ installation, archive, archiver, log, now }, housekeeping);
    const over = new AbortController();
    await state.store();
    this.#last = this.#session = { archive, archiver, housekeeping, state, volumes, over };
    this.#refusal = undefined;
    const either = AbortSignal.any([signal, over.signal]);
    // A snapshot that hangs on its file system must not keep the last writes from being archived.
    void volumes.run(either);
    const finishing = Promise.all([housekeeping.run(either), state.run(either)])
      .then(() => (over.signal.aborted ? undefined : this.#close(archiver)))
      .catch((error: unknown) => log(`stops before everything is archived: ${messageOf(error)}`, 'warn'))
      .finally(() => over.abort());
    try {
      await archiver.run(over.signal);
    } finally {
      this.#session = undefined;
      over.abort();
      await finishing;
    }
  }

  async #close(archiver: LogArchiver): Promise<void> {
    await this.flush(TIMING.lastFlush);
    await changeClaim(this.#installation.claim, () => ({ closed: archiver.head?.digest }));
  }

  status(): BackupStatus {
    const clock = this.#clock;
    const now = clock.now();
    const startedAt = now - (clock.uptime - this.#startedAt);
    const { to, interval } = this.#installation.settings;
    const own = { now, startedAt, interval, skew: clock.skew, refusal: this.#refusal };
    // A release must not wait for this, as it does for a process that is starting.
    if (this.#isWatching) return { state: 'preparing', to, progress: WATCHING };
    if (this.#last === undefined)
      return { ...backupHealth({ ...own, archivedUntil: 0, hasBase: false }), to };
    const { archiver, housekeeping, state, volumes } = this.#last;
    const { known, baseFailure } = housekeeping;
    const { archivedUntil, problem: obstacle } = archiver;
    const progress = archiver.progress ?? housekeeping.progress ?? volumes.progress;
    const inexact = inexactOf(this.#last);
    const hasBase = housekeeping.hasBase && inexact === undefined;
    const omitted = housekeeping.omitted?.length ? describeOmitted(housekeeping.omitted) : undefined;
    const problems = {
      refusal: own.refusal ?? archiver.refusal,
      obstacle,
      progress: archiver.progress,
      baseFailure,
      volumes: volumes.facts,
      stateProblem: state.problem,
      retentionProblem: [housekeeping, volumes].map(({ retention }) => retention.problem).find(Boolean),
      verification: known?.verification,
    };
    return {
      ...backupHealth({ ...own, archivedUntil, hasBase, ...problems }),
      to,
      ...defined({ ...timesOf(this.#last), progress, inexact, omitted }),
    };
  }

  /** Like `status`, but it first looks for another writer, which an idle application notices only with its next entry. */
  async checkedStatus(): Promise<CheckedStatus> {
    const { archive, archiver } = this.#session ?? {};
    const isReplaced = async (): Promise<boolean> => {
      const next = await archive?.header((archiver?.head?.number ?? 0) + 1);
      const { claim } = this.#installation;
      return (
        next !== undefined &&
        authorOf(next, await this.#installation.writer(), await readClaim(claim)) !== 'this'
      );
    };
    if (
      await Promise.race([isReplaced().catch(() => false), sleep(TIMING.check, undefined, { ref: false })])
    ) {
      this.reopen();
      await this.#current(TIMING.flush).catch((error: unknown) => (this.#refusal ??= messageOf(error)));
    }
    await this.#catchUp();
    const requests = archive?.store.requestCount;
    const elapsed = this.#clock.uptime - this.#openedAt;
    return { ...this.status(), ...defined({ requestsPerMonth: perMonth(requests, elapsed) }) };
  }

  /** Waits a moment for the latest schema changes, so that the status does not describe the time before them. */
  async #catchUp(): Promise<void> {
    const { archiver, housekeeping } = this.#session ?? {};
    const time = this.#clock.now();
    if (archiver === undefined || housekeeping === undefined) return;
    archiver.hurry(time);
    await pollUntil(() => archiver.archivedUntil >= time, { interval: TIMING.poll, timeout: TIMING.check });
    await Promise.race([housekeeping.readOmitted(), sleep(TIMING.check, undefined, { ref: false })]);
  }

  /** Like `status`, but it first waits for a base backup that is owed, unless the last one shows that this would take long. */
  async settle(): Promise<BackupStatus> {
    await this.#catchUp();
    const isOver = (): boolean => {
      const { owesBase = false, known } = this.#session?.housekeeping ?? {};
      const { time = 0, startedAt = 0 } = known?.lastBase ?? {};
      return !owesBase || time - startedAt > TIMING.settle || this.status().state === 'failed';
    };
    await pollUntil(isOver, { interval: TIMING.poll, timeout: TIMING.settle });
    return this.status();
  }

  /**
   * Waits until the archive has everything that has committed so far.
   * @param within a limit in ms. Without it, this waits for as long as the archive makes progress.
   * @returns a time that restores all of that, as the machine's clock shows it
   */
  async flush(within?: number): Promise<number> {
    const timeout = within ?? TIMING.flush;
    const { archiver, state } = await this.#current(timeout);
    const time = this.#clock.now();
    const failedBefore = archiver.failedWrites;
    await state.store(true);
    archiver.flush(time);
    // An entry that is later than `time` proves nothing, because the poll that it is from may have begun earlier.
    let until: number | undefined;
    const isDone = (): boolean => {
      until ??= archiver.follower.covering(time);
      if (until === undefined) return false;
      archiver.flush(until);
      return (archiver.head?.time ?? 0) >= until && archiver.head?.state === archiver.state;
    };
    const isHopeless = (): boolean =>
      archiver.refusal !== undefined || archiver.failedWrites >= failedBefore + FLUSH_ATTEMPTS;
    const progress = within === undefined ? (): unknown => archiver.progressTowards(time) : undefined;
    await pollUntil(() => isDone() || isHopeless(), { interval: TIMING.poll, timeout, progress });
    if (isDone()) return (until ?? time) + this.#clock.skew;
    if (archiver.problem !== undefined) throw new OperationError(archiver.problem);
    throw new CatchingUp('the archive has not caught up with the database');
  }

  async takeBase(): Promise<Base> {
    // Reopening the archive any later would fail the request.
    await Promise.race([
      this.#session?.housekeeping.reopenIfEmptied(),
      sleep(TIMING.check, undefined, { ref: false }),
    ]);
    // A base backup waits much longer for an archive that has stalled than a flush does.
    await this.flush().catch((error: unknown) => {
      if (!(error instanceof CatchingUp)) throw error;
    });
    const { archive, housekeeping } = await this.#current(TIMING.flush);
    return shownBase(await housekeeping.requestBase(), archive.clock);
  }

  async takeSnapshots(): Promise<SnapshotSummary[]> {
    return (await this.#current(TIMING.flush)).volumes.request();
  }

  /** Forgets what it knows about the archive. Whatever was not written yet is read from the database again. */
  reopen(): void {
    this.#session?.over.abort();
    this.#session = undefined;
  }

  /** Reads again what other processes may have written. */
  async refresh(): Promise<void> {
    await (await this.#current(TIMING.flush)).housekeeping.refresh();
  }

  /** An archive that could not be opened is tried again at once. */
  async #current(timeout: number): Promise<Session> {
    if (this.#session === undefined) {
      this.#refusal = undefined;
      this.#retry.abort();
    }
    await pollUntil(() => this.#session ?? this.#refusal, { interval: TIMING.poll, timeout });
    if (this.#session !== undefined) return this.#session;
    throw new OperationError(
      this.#refusal ?? (this.#isWatching ? WATCHING : 'the archive is still being opened'),
    );
  }
}

function inexactOf({ archive, housekeeping }: Session): BackupStatus['inexact'] {
  const { table, time = 0 } = housekeeping.inexact ?? {};
  return table === undefined ? undefined : { table, since: Math.floor(archive.clock.shown(time)) };
}

function timesOf({ archive: { clock }, archiver, housekeeping: { known, hasBase }, volumes }: Session): {
  readonly [
    Name in 'from' | 'until' | 'lastBase' | 'lastSnapshot' | 'verified' | 'restored' | 'gap'
  ]: BackupStatus[Name];
} {
  const { window, lastBase, verification, gap } = known ?? {};
  const { time, verifiedAt, problem } = verification ?? {};
  const until = hasBase ? archiver.archivedUntil : window?.until;
  // Readers subtract these times from their present, so they are given by the present setting of the clock.
  const recent = (at: number | undefined): number | undefined => at && at + clock.skew;
  return {
    from: startOf(window, until, clock),
    until: recent(until),
    lastBase: recent(lastBase?.time),
    lastSnapshot: recent(volumes.facts?.lastRound),
    verified: problem === undefined ? recent(verifiedAt) : undefined,
    restored: problem === undefined ? recent(time) : undefined,
    gap,
  };
}

/** Not every time before a lasting jump of the clock can be named. */
function startOf(
  window: RestorableWindow | undefined,
  until: number | undefined,
  { jumps }: ArchiveClock,
): number | undefined {
  return window && clockPeriods(jumps, { ...window, until: Math.max(window.until, until ?? 0) }).at(-1)?.from;
}
