/**
 * The work of the backup process with `backup.site`. The archive's last entry decides the role: its writer is the primary site, and
 * every other site is a replica. So nothing local has to be right after a crash.
 */
import { defined, messageOf, OperationError, pollUntil, sleep, UserError, type Log } from '@holdfast/base';
import { ArchiveClock } from '../archive/archive-clock.ts';
import type { Archive, Entry } from '../archive/archive.ts';
import type { Base } from '../archive/format.ts';
import { WrongKey } from '../archive/sealing.ts';
import { authorOf, readClaim } from '../archive/writer-claim.ts';
import type { BackupService } from '../archiver/backup-service.ts';
import type { Controlled } from '../archiver/control.ts';
import { openArchive, type Installation } from '../installation.ts';
import { NOT_RESTORED_YET } from '../messages.ts';
import type { BackupStatus } from '../report.ts';
import type { Work } from '../restore/work.ts';
import type { SnapshotSummary } from '../volumes/snapshots/take-snapshot.ts';
import { ArchiveTail } from './archive-tail.ts';
import { FenceKeeper } from './fence-keeper.ts';
import { probeWrites } from './handover.ts';
import { PrimarySite, type SiteDependencies } from './primary-site.ts';
import { inspectPrimary } from './inspect.ts';
import { PromotionKeeper } from './promotion-keeper.ts';
import { ReplicaSite } from './replica-site.ts';
import { isCatchingUp, replicaStatus } from './replica-status.ts';
import { isOpen, type PromotionOrder, type SiteRequest, type SiteResult } from './requests.ts';
import { seed } from './seed.ts';
import { positionOn, siteServer } from './site-database.ts';

/** All values are in ms. `promotion` is how long one call waits for its end. */
const TIMING = { retry: 2_000, poll: 50, role: 60_000, promotion: 10_000 } as const;
const IS_REPLICA = 'this is a replica site, so run this at the primary site';

/** What a simulation replaces. */
export interface SiteOverrides extends Partial<Pick<SiteDependencies, 'clock' | 'open'>> {
  readonly seed?: typeof seed;
}

export class SiteService implements Controlled {
  readonly #deps: SiteDependencies;
  readonly #seed: typeof seed;
  readonly #promotion: PromotionKeeper;
  readonly #over = new AbortController();
  #role: PrimarySite | ReplicaSite | undefined;
  #problem: string | undefined;
  #progress = '';
  /** The warnings of each command that is waiting. */
  readonly #warnings = new Set<string[]>();

  constructor(installation: Installation, log: Log, overrides: SiteOverrides = {}) {
    const { clock = new ArchiveClock(), open = (source) => openArchive(installation, source, { clock }) } =
      overrides;
    const work: Work = {
      installation,
      signal: this.#over.signal,
      progress: (text) => {
        this.#progress = text;
      },
      warn: (text) => {
        log(text, 'warn');
        this.#promotion.warn(text);
        for (const list of this.#warnings) list.push(text);
      },
    };
    this.#deps = { work, log, clock, open, fence: new FenceKeeper(work) };
    this.#promotion = new PromotionKeeper(this.#deps, () =>
      this.#role instanceof ReplicaSite && !this.#role.isOver ? this.#role : undefined,
    );
    this.#seed = (request, seeding) =>
      (overrides.seed ?? seed)({ ...request, onInexact: () => this.#promotion.noteInexact() }, seeding);
  }

  async run(signal: AbortSignal): Promise<void> {
    const {
      fence,
      work: { installation },
    } = this.#deps;
    signal.addEventListener('abort', () => this.#over.abort());
    void fence.run();
    void this.#promotion.run();
    // A staging copy has a life of its own.
    if ((installation.settings.pause ?? NOT_RESTORED_YET) !== NOT_RESTORED_YET)
      fence.open().catch(() => undefined);
    for (let known: Entry | undefined; !signal.aborted;)
      try {
        const head = known;
        known = undefined;
        known = await this.#takeRole(head);
      } catch (error) {
        if (error instanceof WrongKey) fence.close().catch(() => undefined);
        this.#role = undefined;
        this.#problem =
          error instanceof WrongKey
            ? 'no key of this site opens the archive. Run: holdfast site follow --key FILE'
            : messageOf(error);
        await sleep(TIMING.retry, signal);
      }
  }

  /** Runs one turn as the primary site or as a replica. Returns the archive's last entry if it is known, which saves a long listing. */
  async #takeRole(known: Entry | undefined): Promise<Entry | undefined> {
    const { work, open, fence, log } = this.#deps;
    const { installation } = work;
    const archive = await open({ isReadOnly: true });
    const head = known ?? (await this.#headOf(archive));
    this.#problem = undefined;
    if (
      head === undefined ||
      authorOf(head, await installation.writer(), await readClaim(installation.claim)) === 'this'
    ) {
      this.#role = new PrimarySite(this.#deps, head);
      return this.#role.run();
    }
    log('this is a replica site');
    const goal = () => (isOpen(this.#promotion.request) ? this.#promotion.request : undefined);
    const replica = new ReplicaSite(new ArchiveTail(archive, head), work, this.#seed, goal);
    this.#role = replica;
    await pollUntil(
      () =>
        fence.close().then(
          () => true,
          () => false,
        ),
      { interval: TIMING.retry, signal: work.signal },
    );
    await this.#promotion.load();
    await replica.run();
    this.#role = undefined;
    return work.signal.aborted ? undefined : replica.tail.refresh();
  }

  /** Returns undefined for an archive that this site cannot follow. The backup service then begins it, or says what is wrong. */
  async #headOf(archive: Archive): Promise<Entry | undefined> {
    const { app, pause } = this.#deps.work.installation.settings;
    if (pause !== undefined || ((await archive.app()) ?? app) !== app) return undefined;
    const head = await archive.head(() => undefined);
    if (head === undefined && (await this.#hasFollowed()))
      throw new UserError(
        `this is a replica site, but ${archive.store.location} has no archive. Set backup.to to that of the primary site`,
      );
    return head;
  }

  async #hasFollowed(): Promise<boolean> {
    const { work } = this.#deps;
    const read = async () => positionOn(await siteServer(work), work);
    const stored = await pollUntil(() => read().catch(() => undefined), {
      interval: TIMING.retry,
      signal: work.signal,
    });
    return stored === undefined || stored.position !== undefined;
  }

  status(): BackupStatus {
    const role = this.#role;
    if (role instanceof ReplicaSite) return this.#replicaStatus(role);
    const { to } = this.#deps.work.installation.settings;
    const problem = this.#problem;
    return this.#withRole(
      role?.service.status() ?? {
        to,
        ...(problem === undefined ? { state: 'starting' } : { state: 'failed', problem }),
      },
    );
  }

  #withRole(status: BackupStatus): BackupStatus {
    const request = this.#role instanceof PrimarySite ? this.#role.leavingFor : undefined;
    if (request === undefined)
      return { ...status, site: { role: this.#deps.fence.isOpen ? 'primary' : 'unknown' } };
    return {
      to: status.to,
      state: 'preparing',
      site: { role: 'replica', state: 'leaving', ...defined({ primaryUrl: request.url }) },
    };
  }

  #replicaStatus({ tail: { head }, rows, files, filesFollowedAt, failures }: ReplicaSite): BackupStatus {
    const {
      clock,
      work: {
        installation: { settings },
      },
    } = this.#deps;
    const obstacle = rows.obstacle && `it needs a base backup, because ${rows.obstacle.reason}`;
    const facts = {
      now: clock.now(),
      skew: clock.skew,
      settings,
      head,
      obstacle,
      position: rows.position,
      divergence: rows.divergence,
      filesUntil: files.until,
      filesFollowedAt,
      lacksFiles: files.until === undefined && Object.keys(head.volumes ?? {}).length > 0,
      failures: Object.values(failures).filter((one) => one !== undefined),
    };
    return { to: settings.to, ...replicaStatus(facts), ...defined({ progress: this.#progress || obstacle }) };
  }

  async site(request: SiteRequest, signal: AbortSignal): Promise<SiteResult> {
    const warnings: string[] = [];
    const work = { ...this.#deps.work, signal: AbortSignal.any([signal, this.#over.signal]) };
    const isKnown = ({ site, state } = this.status()): boolean =>
      (site?.role !== 'unknown' && !['starting', 'leaving'].includes(site?.state ?? '')) ||
      (request.kind === 'status' && state === 'failed');
    this.#warnings.add(warnings);
    try {
      await pollUntil(() => isKnown(), { interval: TIMING.poll, timeout: TIMING.role, signal: work.signal });
      if (request.kind === 'promote') await this.#promote(request.order, work);
      const result =
        request.kind === 'status' || request.kind === 'promote'
          ? {}
          : await this.#serve(request, this.#replica, work).finally(() => work.progress(''));
      return { ...result, warnings, status: this.status(), promotion: this.#promotion.request };
    } finally {
      this.#warnings.delete(warnings);
    }
  }

  get #replica(): ReplicaSite {
    if (this.#role instanceof ReplicaSite) return this.#role;
    if (this.#deps.fence.isOpen)
      throw new UserError('this is the primary site, so run this at a replica site');
    throw new OperationError(
      `the role of this site is not known: ${this.status().problem ?? 'it is starting'}`,
    );
  }

  async #serve(
    request: Exclude<SiteRequest, { kind: 'status' | 'promote' }>,
    site: ReplicaSite,
    work: Work,
  ): Promise<Omit<SiteResult, 'status'>> {
    const { open } = this.#deps;
    switch (request.kind) {
      case 'follow':
        await this.#promotion.cancel();
        site.rows.mayReplace = true;
        site.rows.divergence = undefined;
        await pollUntil(() => !isCatchingUp(this.status()), {
          interval: TIMING.poll,
          signal: work.signal,
        });
        return {};
      case 'verify':
        return { comparison: await (await import('./compare-replica.ts')).compareReplica(site, work) };
      case 'rehearse':
        return (await import('./rehearsal.ts')).rehearsePromotion(site, work);
      case 'probe':
        return probeWrites(await open()).then(() => ({}));
      case 'inspect':
        return { inspection: await inspectPrimary(site.tail, await open(request), work) };
    }
  }

  /** The request outlives the command, which only waits here. */
  async #promote(order: PromotionOrder, { signal }: Work): Promise<void> {
    const keeper = this.#promotion;
    await keeper.load();
    if (!keeper.has(order)) await keeper.submit(order);
    const isSettled = (): boolean => !isOpen(keeper.request) || keeper.request.problem !== undefined;
    await pollUntil(isSettled, { interval: TIMING.poll, timeout: TIMING.promotion, signal });
  }

  async checkedStatus(): Promise<BackupStatus> {
    return this.#role instanceof PrimarySite
      ? this.#withRole(await this.#role.service.checkedStatus())
      : this.status();
  }

  async settle(): Promise<BackupStatus> {
    return this.#role instanceof PrimarySite
      ? this.#withRole(await this.#role.service.settle())
      : this.status();
  }

  async flush(): Promise<number> {
    return (await this.#writer()).flush();
  }

  async takeBase(): Promise<Base> {
    return (await this.#writer()).takeBase();
  }

  async takeSnapshots(): Promise<SnapshotSummary[]> {
    return (await this.#writer()).takeSnapshots();
  }

  async refresh(): Promise<void> {
    return (await this.#writer()).refresh();
  }

  reopen(): void {
    if (this.#role instanceof PrimarySite) return this.#role.service.reopen();
    this.#role?.end();
    this.#role = undefined;
  }

  async #writer(): Promise<BackupService> {
    await pollUntil(() => this.#role ?? this.#problem, { interval: TIMING.poll, timeout: TIMING.role });
    if (this.#role instanceof PrimarySite) return this.#role.service;
    throw new OperationError(this.#problem ?? IS_REPLICA);
  }
}
