/** Takes base backups, applies retention, merges old entries and verifies restores, one at a time. */
import { Cron } from 'croner';
import { messageOf, restartDelay, sleep, type Log } from '@holdfast/base';
import { counted, megabytes } from '@holdfast/base/text';
import { lockName } from '@holdfast/mariadb';
import type { OmittedTable } from '@holdfast/mariadb-ha/backup';
import type { Archive } from '../archive/archive.ts';
import { baseNames, MANIFEST, type Base, type Verification } from '../archive/format.ts';
import { History } from '../archive/history.ts';
import { findMissing } from '../archive/holes.ts';
import { LogMerger } from '../archive/merge-log.ts';
import { applyRetention } from '../archive/retention.ts';
import { describeLastGap, restorableWindows, type RestorableWindow } from '../archive/windows.ts';
import { authorOf, readClaim } from '../archive/writer-claim.ts';
import type { Installation } from '../installation.ts';
import { describeVerification } from '../verify/describe-verification.ts';
import { lastVerification, verifyArchive } from '../verify/verify.ts';
import type { HealthFacts } from './backup-health.ts';
import type { LogArchiver } from './log-archiver.ts';
import { followsFailover, isSuspect, mayBegin, uncovered } from './owed-base.ts';
import { takeBase } from './take-base.ts';
import { RetentionRuns } from './retention-runs.ts';

export interface HousekeepingDependencies {
  readonly installation: Installation;
  readonly archive: Archive;
  readonly archiver: LogArchiver;
  readonly log: Log;
  readonly now: () => number;
  readonly reopen: () => void;
}

/** What the archive had when it was last read. */
interface Known {
  readonly segment: number;
  readonly window: RestorableWindow | undefined;
  readonly gap: string | undefined;
  /** The archive can restore the latest state. */
  readonly isCurrent: boolean;
  readonly bases: readonly Base[];
  readonly firstBase: Base | undefined;
  readonly lastBase: Base | undefined;
  readonly verification: Verification | undefined;
}

/** All values are in ms. */
const TIMING = { poll: 500, retention: 6 * 3_600_000, omitted: 30_000, mergeRetry: 600_000 } as const;
/** Check that the last base backup still exists after this many entries and ms. Counting entries spares an idle application the requests. */
const CHECK_AFTER = { entries: 10, time: 30_000 } as const;
const NEW_BASE = 'a new base backup is taken';
const BASE_BACKOFF = { first: 2_000, most: 600_000 };

export class Housekeeping {
  readonly #deps: HousekeepingDependencies;
  readonly #requests: PromiseWithResolvers<Base>[] = [];
  #wake = new AbortController();
  #failures = 0;
  #retryAt = 0;
  readonly retention: RetentionRuns = new RetentionRuns();
  readonly #merger: LogMerger;
  #mergeFailedAt = -Infinity;
  #verifiedAt = 0;
  /** Each check looks for one of the base backup's two objects, alternately. This says whether its data comes next. */
  #checksData = true;
  #checked = { entry: 0, at: 0 };
  #owedSince: number | undefined;
  /** When the primary last said which tables are omitted, and when it was last asked. */
  #omittedAt = -Infinity;
  #askedAt = -Infinity;
  /** The tables that a restore could not bring back. */
  omitted: readonly OmittedTable[] | undefined;
  known: Known | undefined;
  baseFailure: HealthFacts['baseFailure'];
  progress: string | undefined;

  constructor(deps: HousekeepingDependencies) {
    this.#deps = deps;
    this.#merger = new LogMerger(deps.archive, deps.installation.settings.app);
  }

  /** The archive can restore the latest state. */
  get hasBase(): boolean {
    return this.known?.isCurrent === true && this.known.segment === this.#deps.archiver.head?.segment;
  }

  /** The statement after which a restore of the present may lack the primary's values, until the next base backup. */
  get inexact(): ReturnType<typeof uncovered> {
    const { totals } = this.#deps.archiver.head ?? {};
    if (this.known === undefined) return undefined;
    return this.#followsFailover ? totals?.dependent : uncovered(totals, this.known.lastBase);
  }

  get #followsFailover(): boolean {
    const { archiver, now } = this.#deps;
    const lastBase = this.known?.lastBase;
    return (
      lastBase !== undefined &&
      followsFailover(archiver.head?.totals, lastBase, archiver.follower.primary?.id, now())
    );
  }

  /** A replay from the last base backup may not give the primary's values. */
  get owesBase(): boolean {
    return isSuspect(this.#deps.archiver.head?.totals, this.known?.lastBase) || this.#followsFailover;
  }

  /** Reads the omitted tables from the primary again after a schema change. The previous list stays valid until a primary responds. */
  async readOmitted(): Promise<void> {
    const { archiver, installation, now } = this.#deps;
    const { primary, schemaChangedAt } = archiver.follower;
    if (primary === undefined || this.#omittedAt > schemaChangedAt) return;
    const at = now();
    this.#askedAt = at;
    const omitted = await primary
      .omitted({ database: installation.settings.database })
      .catch(() => undefined);
    if (omitted !== undefined) {
      this.omitted = omitted;
      this.#omittedAt = at;
    }
  }

  /** Resolves with a base backup that began after this call. */
  requestBase(): Promise<Base> {
    const request = Promise.withResolvers<Base>();
    this.#requests.push(request);
    this.#wake.abort();
    return request.promise;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { archiver, now } = this.#deps;
    while (!signal.aborted) {
      if (archiver.head !== undefined && (now() >= this.#retryAt || this.#requests.length > 0))
        await this.#step(signal).catch((error: unknown) => signal.aborted || this.#failed(error));
      this.progress = undefined;
      this.#wake = new AbortController();
      await sleep(TIMING.poll, AbortSignal.any([signal, this.#wake.signal]));
    }
    for (const { reject } of this.#requests.splice(0)) reject(new Error('the backup process has restarted'));
  }

  #failed(error: unknown): void {
    const { now, log } = this.#deps;
    const problem = messageOf(error);
    if (problem !== this.baseFailure?.problem) log(`a base backup failed: ${problem}`, 'warn');
    this.baseFailure = { since: this.baseFailure?.since ?? now(), problem };
    this.#failures += 1;
    this.#retryAt = now() + restartDelay(this.#failures, BASE_BACKOFF);
    for (const { reject } of this.#requests.splice(0)) reject(error);
  }

  async #step(signal: AbortSignal): Promise<void> {
    const { archiver, now } = this.#deps;
    const known = this.known?.segment === archiver.head?.segment ? this.known : undefined;
    if (now() - this.#askedAt > TIMING.omitted) await this.readOmitted();
    if (known === undefined) await this.refresh();
    else if (this.#requests.length > 0 || this.#isBaseDue(known)) await this.#base(signal);
    else if (!this.owesBase) await this.#routine(known, signal);
    else if (await this.#mayBegin(known)) await this.#base(signal);
    // Keep the failure: a base backup that is still owed is only waiting for its next attempt.
    else return;
    this.baseFailure = undefined;
    this.#failures = 0;
  }

  async #routine(known: Known, signal: AbortSignal): Promise<void> {
    if (this.retention.isDue(this.#deps.now(), TIMING.retention)) await this.#retain();
    else if (this.#isVerificationDue(known)) await this.#verify(signal);
    else if (!(await this.#merge(known, signal))) await this.#checkBase(known);
  }

  /**
   * Merges the entries from before the second to last base backup, which are rarely read. A failure here endangers no backup.
   * @returns whether there was something to do
   */
  async #merge({ bases }: Known, signal: AbortSignal): Promise<boolean> {
    const { archiver, now, log } = this.#deps;
    if (archiver.head === undefined || now() - this.#mergeFailedAt < TIMING.mergeRetry) return false;
    const since = (bases.at(-2) ?? bases.at(-1))?.entry ?? 1;
    return this.#merger.step(archiver.head, since, now(), signal).catch((error: unknown) => {
      if (!signal.aborted) log(`old entries are merged later: ${messageOf(error)}`, 'warn');
      this.#mergeFailedAt = now();
      return false;
    });
  }

  async #mayBegin({ bases }: Known): Promise<boolean> {
    const { archiver, installation, now } = this.#deps;
    const { primary, schemaChangedAt } = archiver.follower;
    const { database } = installation.settings;
    const lock = lockName(database);
    const isMigrating = (await primary?.isMigrating({ lock, database }).catch(() => false)) === true;
    this.#owedSince ??= now();
    return mayBegin({
      now: now(),
      owedSince: this.#owedSince,
      schemaChangedAt,
      isMigrating,
      bases,
    });
  }

  /** A bucket that someone has emptied still accepts entries, which are then of no use. */
  async #checkBase({ lastBase }: Known): Promise<void> {
    const { archiver, now } = this.#deps;
    const entry = archiver.head?.number ?? 0;
    if (entry - this.#checked.entry < CHECK_AFTER.entries || now() - this.#checked.at < CHECK_AFTER.time)
      return;
    this.#checked = { entry, at: now() };
    const { note, data } = baseNames(lastBase?.id ?? '');
    this.#checksData = !this.#checksData;
    if (await this.#reopenWithout(this.#checksData ? data : note, NEW_BASE)) return;
    if (this.#checksData) await this.#reopenWithout(archiver.state, 'it is stored again');
  }

  /**
   * The manifest and unchanged secrets are stored only when the archive is opened. A base backup in an emptied bucket would hide their loss.
   * @returns whether one of them is gone
   */
  async reopenIfEmptied(): Promise<boolean> {
    return (
      (await this.#reopenWithout(MANIFEST, NEW_BASE)) ||
      this.#reopenWithout(this.#deps.archiver.state, NEW_BASE)
    );
  }

  /** Reopens the archive if the object is missing, and returns whether it was. */
  async #reopenWithout(name: string | undefined, consequence: string): Promise<boolean> {
    const { archive, log, reopen } = this.#deps;
    // An unreachable store is ignored here, because the archiver reports it.
    if (name === undefined || (await archive.store.has(name).catch(() => true))) return false;
    log(`${archive.damaged(name, 'has disappeared').message}, so ${consequence}`, 'error');
    reopen();
    return true;
  }

  async refresh(): Promise<History> {
    const { archive } = this.#deps;
    const history = await History.read(archive, () => undefined);
    const { head, bases } = history;
    const windows = await restorableWindows(history);
    const window = windows.at(-1);
    this.known = {
      segment: head.segment,
      window,
      gap: describeLastGap(windows, archive.clock),
      isCurrent: (window?.until ?? 0) >= head.time,
      bases,
      firstBase: bases[0],
      lastBase: bases.at(-1),
      verification: await lastVerification(archive),
    };
    this.#deps.archiver.follower.omitted = bases.at(-1)?.omitted;
    return history;
  }

  async #base(signal: AbortSignal): Promise<void> {
    const { archive, archiver, installation, now, log } = this.#deps;
    const { database } = installation.settings;
    if (await this.reopenIfEmptied()) return;
    const count = this.#requests.length;
    const onBytes = (bytes: number): void => {
      this.progress = `a base backup has stored ${megabytes(bytes)}`;
    };
    this.progress = 'a base backup is starting';
    const expectedBytes = this.known?.lastBase?.bytes;
    const base = await takeBase({ archive, archiver, database, expectedBytes, now, onBytes, signal });
    log(`has stored the base backup ${base.id} (${megabytes(base.bytes)})`);
    await this.refresh();
    for (const { resolve } of this.#requests.splice(0, count)) resolve(base);
    this.#owedSince = undefined;
    this.retention.makeDue();
  }

  /** Applies retention. A failure here endangers no backup, so it is only a warning. */
  async #retain(): Promise<void> {
    const { installation, now, log, reopen } = this.#deps;
    let problem: string | undefined;
    try {
      let history = await this.refresh();
      const { head, bases } = history;
      if (authorOf(head, await installation.writer(), await readClaim(installation.claim)) !== 'this')
        return reopen();
      // Listing a month of entries several times a day would cost more than it tells, so that is left to a verification.
      if ((await findMissing(history, bases.at(-2) ?? bases.at(-1))).length > 0)
        history = await this.refresh();
      const deleted = await applyRetention(history, installation.settings.keep, now());
      if (deleted === 0) return;
      log(`retention has deleted ${counted(deleted, 'object')}`);
      await this.refresh();
    } catch (error) {
      problem = messageOf(error);
      log(`retention failed: ${problem}`, 'warn');
      // It may have deleted base backups before it failed.
      await this.refresh().catch(() => undefined);
    } finally {
      this.retention.ended(now(), problem);
    }
  }

  /** A new base backup also makes the present independent of whatever has been found damaged. */
  #isBaseDue({ lastBase, segment, isCurrent, verification }: Known): boolean {
    if (lastBase?.segment !== segment || !isCurrent) return true;
    const { archive, installation, now } = this.#deps;
    const isUnverified = verification?.problem !== undefined && verification.time > lastBase.startedAt;
    return (
      isUnverified || hasTicked(installation.settings.schedule, lastBase.startedAt, now(), archive.clock.skew)
    );
  }

  #isVerificationDue({ verification, firstBase }: Known): boolean {
    const { archive, installation, now } = this.#deps;
    const { verify } = installation.settings;
    const last = Math.max(verification?.time ?? firstBase?.time ?? now(), this.#verifiedAt);
    return verify !== undefined && hasTicked(verify, last, now(), archive.clock.skew);
  }

  /** Verifies a restore. A base backup that is owed or requested interrupts it, and it starts over afterwards. */
  async #verify(stop: AbortSignal): Promise<void> {
    const { installation, archive, now, log } = this.#deps;
    const before = this.#verifiedAt;
    const yielded = new AbortController();
    this.#verifiedAt = now();
    const watch = setInterval(
      () => (this.owesBase || this.#requests.length > 0) && yielded.abort(),
      TIMING.poll,
    );
    const progress = (text: string): void => {
      this.progress = `verifying: ${text}`;
    };
    const warn = (text: string): void => log(text, 'warn');
    const signal = AbortSignal.any([stop, yielded.signal]);
    try {
      const result = await verifyArchive(archive, { installation, progress, warn, signal });
      // The description of a difference has keys and names of files.
      if (result.problem === undefined) log(describeVerification(result).join(' '));
      else log(`the verification has failed: ${result.problem}`, 'error');
    } catch (error) {
      if (!yielded.signal.aborted) throw error;
      this.#verifiedAt = before;
    } finally {
      clearInterval(watch);
    }
    await this.refresh();
  }
}

/** @param skew how far the machine's clock, which schedules follow, is ahead of the archive's clock, which `since` and `now` use */
export function hasTicked(schedule: string, since: number, now: number, skew: number): boolean {
  const next = new Cron(schedule, { utcOffset: 0 }).nextRun(new Date(since + skew));
  return next !== null && next.getTime() <= now + skew;
}
