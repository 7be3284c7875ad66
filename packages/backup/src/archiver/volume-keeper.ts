/** Takes the snapshots of volumes, as they change or on a schedule, and applies their retention. No volume waits for another, or for retention. */
import { messageOf, OperationError, restartDelay, sleep } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import { DamagedArchive } from '../archive/archive.ts';
import { dueAt, dueScan, type Recency } from '../volumes/snapshots/pace.ts';
import type { SnapshotRef } from '../volumes/snapshots/snapshot-format.ts';
import { retainSnapshots, Sweep } from '../volumes/snapshots/snapshot-retention.ts';
import type { SnapshotSummary, TakenSnapshot } from '../volumes/snapshots/take-snapshot.ts';
import { VolumeFollower, type Round } from '../volumes/snapshots/volume-follower.ts';
import type { VolumeFacts } from './backup-health.ts';
import { hasTicked, type Housekeeping, type HousekeepingDependencies } from './housekeeping.ts';
import { RetentionRuns } from './retention-runs.ts';

/** All values are in ms. `listing` is how often it looks for volumes that have appeared, gone, or come into use. */
const TIMING = { poll: 500, idle: 60_000, listing: 10_000, retention: 6 * 3_600_000 } as const;
/** Without a schedule, a scan comes after 25 s at the latest anyway. */
const BACKOFF = { first: 2_000, most: 300_000 };

interface Attempts {
  triedAt: number;
  failures: number;
  failure: VolumeFacts['failure'];
}

interface Followed extends Attempts {
  readonly follower: VolumeFollower;
  readonly signal: AbortSignal;
  readonly followedSince: number;
  /** The volume did not exist yet at this time, if this process has seen it appear. */
  readonly absentAt: number | undefined;
  running: number;
  wasEarly: boolean;
  /** Since when nothing has mounted it. */
  unusedSince: number | undefined;
  repairedAt: number;
  /** Retention has met damage, which a snapshot that reads the last listing can heal. */
  isSuspect: boolean;
}

export class VolumeKeeper {
  readonly #deps: Omit<HousekeepingDependencies, 'reopen'>;
  readonly #housekeeping: Pick<Housekeeping, 'known'>;
  readonly #requests: PromiseWithResolvers<SnapshotSummary[]>[] = [];
  readonly #followed = new Map<string, Followed>();
  readonly #listing: Attempts = { triedAt: -Infinity, failures: 0, failure: undefined };
  #listedAt: number | undefined;
  #wake = new AbortController();
  readonly retention: RetentionRuns = new RetentionRuns();
  #sweep: Sweep | undefined;

  constructor(deps: Omit<HousekeepingDependencies, 'reopen'>, housekeeping: Pick<Housekeeping, 'known'>) {
    this.#deps = deps;
    this.#housekeeping = housekeeping;
  }

  get #all(): Followed[] {
    return [...this.#followed.values()];
  }

  /** It is undefined for an application without volumes. */
  get facts(): VolumeFacts | undefined {
    const { volumes, snapshots } = this.#deps.installation.settings;
    if (volumes === undefined) return undefined;
    const all = this.#all;
    const times = all.map(({ follower, absentAt }) => follower.checked?.until ?? absentAt ?? Number.NaN);
    const failures = [this.#listing, ...all].flatMap(({ failure }) => failure ?? []);
    const problem = failures.map((one) => one.problem).join('; ');
    const since = least(failures.map((one) => one.since));
    const behind = all.filter(
      (one) =>
        one.failure !== undefined || (snapshots === undefined && this.#deps.now() > dueAt(recencyOf(one))),
    );
    return {
      isReconnecting: behind.length > 0 && behind.every(({ follower }) => follower.isReconnecting),
      lastRound: all.length === 0 ? this.#listedAt : least(times),
      dueAt: snapshots === undefined ? least(all.map(recencyOf).map(dueAt)) : undefined,
      failure: since === undefined ? undefined : { since, problem },
      activeAt: least(all.map(({ follower }) => follower.activity?.at ?? Infinity)),
    };
  }

  /** A scan that is over in a moment is not worth showing. */
  get progress(): string | undefined {
    const isLong = ({ triedAt }: Followed): boolean => this.#deps.now() - triedAt > 2 * TIMING.poll;
    return this.#all.find((one) => one.running > 0 && isLong(one))?.follower.activity?.text;
  }

  /** Nothing has mounted such a volume since before its last scan. */
  #isDormant({ unusedSince = Infinity, follower, failure }: Followed): boolean {
    return failure === undefined && (follower.checked?.until ?? -Infinity) > unusedSince;
  }

  /** Resolves with snapshots that began after this call. */
  request(): Promise<SnapshotSummary[]> {
    if (this.facts === undefined) return Promise.resolve([]);
    const request = Promise.withResolvers<SnapshotSummary[]>();
    this.#requests.push(request);
    this.#wake.abort();
    return request.promise;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { archiver, installation } = this.#deps;
    const hasVolumes = installation.settings.volumes !== undefined;
    let listing: Promise<void> | undefined;
    while (!signal.aborted) {
      this.#wake = new AbortController();
      if (hasVolumes && archiver.head !== undefined) {
        if (this.#isListingDue()) listing ??= this.#list(signal).finally(() => (listing = undefined));
        for (const one of this.#all) this.#startIfDue(one);
      }
      void this.#retain(signal);
      // Without volumes, only the snapshots of former ones are left to delete.
      await sleep(hasVolumes ? TIMING.poll : TIMING.idle, AbortSignal.any([signal, this.#wake.signal]));
    }
    for (const { reject } of this.#requests.splice(0)) reject(new Error('the backup process has restarted'));
    await listing;
    await Promise.all(this.#all.map(({ follower }) => follower.close()));
  }

  #isListingDue(): boolean {
    const now = this.#deps.now();
    const isDue = now - this.#listing.triedAt >= TIMING.listing;
    return isDue || this.#requests.length > 0 || isRetryDue(this.#listing, now);
  }

  async #list(signal: AbortSignal): Promise<void> {
    const { installation, now } = this.#deps;
    const { volumes, settings } = installation;
    const requests = this.#requests.splice(0);
    const at = now();
    try {
      const ids = await this.#attempt(this.#listing, signal, async () => {
        const found = await volumes.list(signal);
        const unused = settings.snapshots === undefined ? await volumes.unused?.(signal) : undefined;
        return { found, unused };
      });
      this.#follow(ids.found, ids.unused ?? [], signal);
      this.#listedAt = at;
      this.#publish();
      if (requests.length > 0) {
        const taken = this.#takeAll();
        for (const { resolve } of requests) resolve(taken);
      } else for (const one of this.#all) this.#startIfDue(one);
    } catch (error) {
      for (const { reject } of requests) reject(error);
    }
  }

  #follow(ids: readonly string[], unused: readonly string[], signal: AbortSignal): void {
    const { now } = this.#deps;
    for (const [id, { follower }] of this.#followed)
      if (!ids.includes(id) && this.#followed.delete(id)) void follower.close();
    for (const volume of ids) {
      const one = this.#followed.get(volume) ?? this.#newlyFollowed(volume, signal);
      one.unusedSince = unused.includes(volume) ? (one.unusedSince ?? now()) : undefined;
      if (this.#isDormant(one)) one.follower.confirm(now());
      this.#followed.set(volume, one);
    }
  }

  #newlyFollowed(volume: string, signal: AbortSignal): Followed {
    const { archive, archiver, installation, now } = this.#deps;
    const follower = new VolumeFollower({
      archive,
      volume,
      volumes: installation.volumes,
      checked: archiver.head?.volumes?.[volume],
      onChunk: (id) => this.#sweep?.use(id),
      onChecked: (isWritten) => {
        this.#publish();
        // A restore to the latest state goes to the archive's last entry, which for an idle database is a minute old.
        if (isWritten) archiver.flush(now());
      },
      now,
      signal,
    });
    const attempts = { triedAt: -Infinity, failures: 0, failure: undefined, running: 0, wasEarly: false };
    const known = { followedSince: now(), absentAt: this.#listedAt, unusedSince: undefined };
    return { follower, signal, ...attempts, ...known, repairedAt: 0, isSuspect: false };
  }

  /** The next entry of the log tells how recent the snapshots are, which costs no request of its own. */
  #publish(): void {
    const checks = [...this.#followed].flatMap(([id, { follower }]) =>
      follower.checked === undefined ? [] : [[id, follower.checked] as const],
    );
    this.#deps.archiver.volumes = Object.fromEntries(checks);
  }

  #startIfDue(one: Followed): void {
    if (one.running > 0) return;
    const kind = this.#dueKind(one);
    if (kind !== undefined) this.#take(one, kind).catch(() => undefined);
  }

  #dueKind(one: Followed): Round['kind'] | undefined {
    const { archive, installation, now } = this.#deps;
    const { snapshots } = installation.settings;
    const isUrgent =
      one.failure === undefined ? one.isSuspect || this.#isUnverified(one) : isRetryDue(one, now());
    if (snapshots !== undefined) {
      const isDue = one.triedAt === -Infinity || hasTicked(snapshots, one.triedAt, now(), archive.clock.skew);
      return isUrgent || isDue ? 'full' : undefined;
    }
    const names = this.#all.reduce((sum, { follower }) => sum + follower.names, 0);
    const pace = { ...one, hasChanges: one.follower.hasChanges, isDormant: this.#isDormant(one) };
    const due = dueScan(pace, names, now());
    if (due === undefined && !isUrgent) return undefined;
    one.wasEarly = due === 'early';
    return one.isSuspect ? 'full' : 'changes';
  }

  /** Later snapshots would go on naming a chunk that a verification has found damaged. */
  #isUnverified({ repairedAt }: Followed): boolean {
    const { problem, time = 0 } = this.#housekeeping.known?.verification ?? {};
    return problem !== undefined && time > repairedAt;
  }

  async #take(one: Followed, requested: Round['kind']): Promise<TakenSnapshot> {
    const { installation, now } = this.#deps;
    const at = now();
    const kind = this.#isUnverified(one) ? 'repair' : requested;
    const staysOpen = installation.settings.snapshots === undefined && one.unusedSince === undefined;
    one.running += 1;
    return this.#attempt(one, one.signal, async () => {
      const taken = await one.follower.take({ kind, staysOpen });
      if (kind === 'repair') one.repairedAt = at;
      if (kind !== 'changes') one.isSuspect = false;
      if (taken.problem !== undefined) throw new OperationError(taken.problem);
      return taken;
    }).finally(() => (one.running -= 1));
  }

  /** One volume that fails does not keep the others from being backed up. */
  async #takeAll(): Promise<SnapshotSummary[]> {
    const results = await Promise.allSettled(this.#all.map((one) => this.#take(one, 'full')));
    const problems = results.flatMap((one) => (one.status === 'rejected' ? [messageOf(one.reason)] : []));
    if (problems.length > 0) throw new OperationError(problems.join('; '));
    return results
      .flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))
      .map(({ volume, time, files, bytes, changing }) => ({ volume, time, files, bytes, changing }))
      .toSorted((a, b) => (a.volume < b.volume ? -1 : 1));
  }

  async #attempt<Result>(
    attempts: Attempts,
    signal: AbortSignal,
    work: () => Promise<Result>,
  ): Promise<Result> {
    const { now, log } = this.#deps;
    attempts.triedAt = now();
    try {
      const result = await work();
      attempts.failure = undefined;
      attempts.failures = 0;
      return result;
    } catch (error) {
      if (signal.aborted) throw new Error('the backup process has restarted', { cause: error });
      const problem = messageOf(error);
      if (problem !== attempts.failure?.problem) log(`a snapshot failed: ${problem}`, 'warn');
      attempts.failure = { since: attempts.failure?.since ?? now(), problem };
      attempts.failures += 1;
      throw error;
    }
  }

  /** Files stay restorable as far back as the database does. A failure here endangers no backup, so it is only a warning. */
  async #retain(signal: AbortSignal): Promise<void> {
    const { archive, installation, now, log } = this.#deps;
    const { keep, volumes } = installation.settings;
    const firstBase = this.#housekeeping.known?.firstBase;
    const isDue = this.retention.isDue(now(), Math.min(keep, TIMING.retention));
    if (firstBase === undefined || this.#sweep !== undefined || !isDue) return;
    const sweep = new Sweep();
    this.#sweep = sweep;
    let problem: string | undefined;
    try {
      const inUse = await this.#reportTo(sweep);
      const start = Math.min(firstBase.time, now() - keep);
      const deleted = await retainSnapshots(archive, { start, volumes, now: now(), inUse, signal }, sweep);
      if (deleted > 0) log(`retention has deleted ${counted(deleted, 'object')} of volumes`);
    } catch (error) {
      problem = messageOf(error);
      if (!signal.aborted) log(`the retention of snapshots failed: ${problem}`, 'warn');
      if (error instanceof DamagedArchive) for (const one of this.#all) one.isSuspect = true;
    } finally {
      this.#sweep = undefined;
      this.retention.ended(now(), problem);
    }
  }

  /** Tells it the chunks that were stored before it existed, and returns the snapshots that the next ones build on. */
  async #reportTo(sweep: Sweep): Promise<SnapshotRef[]> {
    const followers = this.#all.map(({ follower }) => follower);
    for (const id of (await Promise.all(followers.map((one) => one.unnamedChunks()))).flat())
      void sweep.use(id);
    return followers.flatMap(({ previous }) => previous ?? []);
  }
}

function recencyOf({ follower: { scannedAt, checked }, followedSince }: Followed): Recency {
  return { followedSince, scannedAt, until: checked?.until };
}

function isRetryDue({ triedAt, failures }: Attempts, now: number): boolean {
  return failures > 0 && now - triedAt >= restartDelay(failures, BACKOFF);
}

/** Returns undefined if there is no time, or one of them is not known. */
function least(times: readonly number[]): number | undefined {
  const time = Math.min(...times);
  return Number.isFinite(time) ? time : undefined;
}
