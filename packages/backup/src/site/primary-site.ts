/** A site while it writes the archive, or tries to. It takes writes only after it has stored an entry, which no other site can have done. */
import { messageOf, OperationError, pollUntil, sleep, type Log } from '@holdfast/base';
import { lockName } from '@holdfast/mariadb';
import { RUN_ID } from '../options.ts';
import { requirePrimary } from '../restore/swap.ts';
import type { Entry, Archive } from '../archive/archive.ts';
import type { FenceKeeper } from './fence-keeper.ts';
import { type PromotionRequest, appendRelease, checkedAt, readRequest, isOwnEntry } from './handover.ts';
import { changeSince } from './requests.ts';
import { BackupService } from '../archiver/backup-service.ts';
import { positionAt } from './position.ts';
import type { WriterSite } from '../archiver/log-archiver.ts';
import type { Work } from '../restore/work.ts';
import { type EntryHeader, entryName } from '../archive/format.ts';
import { writesAfter } from './own-writes.ts';
import type { ArchiveSource } from '../installation.ts';
import type { ArchiveClock } from '../archive/archive-clock.ts';
import { SITE_INTERVAL } from '../archiver/next-entry.ts';
import { SNAPSHOTS } from '../volumes/snapshots/snapshot-format.ts';
import { positionOn, siteServer } from './site-database.ts';

export interface SiteDependencies {
  readonly work: Work;
  readonly log: Log;
  readonly clock: ArchiveClock;
  readonly fence: FenceKeeper;
  readonly open: (source?: ArchiveSource) => Promise<Archive>;
}

/** All values are in ms. `last` limits the last snapshots, during which no site takes writes. */
const TIMING = { poll: 1_000, last: 300_000 } as const;

export class PrimarySite implements WriterSite {
  readonly service: BackupService;
  readonly #deps: SiteDependencies;
  /** The last entry that this site has written. */
  head: Entry | undefined;
  /** The request for which it is giving up its role. */
  leavingFor: PromotionRequest | undefined;
  #refused: NonNullable<EntryHeader['site']>['refused'];

  #archive: Archive | undefined;

  constructor(deps: SiteDependencies, head: Entry | undefined) {
    this.#deps = deps;
    this.head = head;
    // A snapshot names no writer, so one of a former primary site would pass for the newest.
    const beforeNote = async (name: string): Promise<void> =>
      name.startsWith(SNAPSHOTS) ? this.#requireRole() : undefined;
    this.service = new BackupService(deps.work.installation, deps.log, deps.clock, async () =>
      Object.assign(await deps.open(), { beforeNote }),
    );
  }

  note(): EntryHeader['site'] {
    return { url: this.#deps.work.installation.settings.site?.url, refused: this.#refused };
  }

  onAppend(entry: Entry | undefined): void {
    const { fence } = this.#deps;
    this.head = entry ?? this.head;
    if (entry === undefined) fence.close().catch(() => undefined);
    else if (this.leavingFor === undefined && !fence.isOpen) fence.open().catch(() => undefined);
  }

  /**
   * Runs until another site writes the archive, this one has released it, or the process stops.
   * @returns the release entry
   */
  async run(): Promise<Entry | undefined> {
    const over = new AbortController();
    const signal = AbortSignal.any([this.#deps.work.signal, over.signal]);
    const archiving = this.service.run(signal, this).finally(() => over.abort());
    const request = await this.#untilDrained(signal).finally(() => {
      if (!signal.aborted) this.service.reopen();
      over.abort();
    });
    await archiving;
    return request && this.#stepDown(request);
  }

  async #untilDrained(signal: AbortSignal): Promise<PromotionRequest | undefined> {
    const attempt = async (): Promise<PromotionRequest | undefined> => {
      if (this.#deps.clock.now() - (this.head?.time ?? 0) > 2 * SITE_INTERVAL) await this.#requireRole();
      const request = this.#deps.fence.isOpen ? await this.#request() : undefined;
      return request !== undefined && (await this.#drain(request, signal)) ? request : undefined;
    };
    return pollUntil(() => attempt().catch(() => undefined), { interval: TIMING.poll, signal });
  }

  async #request(): Promise<PromotionRequest | undefined> {
    this.#archive ??= await this.#deps.open();
    const archive = this.#archive;
    return this.head && readRequest(archive, this.head, this.#refused?.id);
  }

  /** A site learns that it has lost its role when its next entry's number is taken. An idle one appends nothing, so it checks here. */
  async #requireRole(): Promise<void> {
    if (this.head === undefined) return;
    const next = this.head.number + 1;
    this.#archive ??= await this.#deps.open();
    const archive = this.#archive;
    if (
      !(await archive.store.has(entryName(next))) ||
      (await isOwnEntry(await archive.header(next), this.#deps.work.installation))
    )
      return;
    if (this.#deps.fence.isOpen) this.service.reopen();
    this.onAppend(undefined);
    throw new OperationError('this is no longer the primary site');
  }

  /** The other site may have given up, or be unable to serve what this one has now. The request is missing while it is renewed. */
  async #requireRequest({ id, checked }: PromotionRequest): Promise<void> {
    this.#archive ??= await this.#deps.open();
    const archive = this.#archive;
    const { head } = this;
    const change = checked && head && changeSince(checked, await checkedAt(archive, head));
    if (change !== undefined) throw new OperationError(change);
    const isStanding = async (): Promise<boolean> => (await this.#request())?.id === id;
    if (!(await pollUntil(isStanding, { interval: TIMING.poll / 4, timeout: 3 * TIMING.poll })))
      throw new OperationError('the request was withdrawn');
  }

  async #archiveAll(): Promise<void> {
    await this.service.takeSnapshots();
    await this.service.flush();
    if (this.service.status().inexact !== undefined)
      throw new OperationError('a schema change needs a base backup first, so try again later');
  }

  /** Ends the application's writes, and archives them. After a failure, the next entry opens the site again. */
  async #drain(request: PromotionRequest, signal: AbortSignal): Promise<boolean> {
    const { work, fence, log } = this.#deps;
    const {
      settings: { fileWriters = [], database },
      volumes,
    } = work.installation;
    log('another site asks to be promoted, so this one stops taking writes');
    try {
      // What can be archived, or can fail, while the application still serves does not add to the pause.
      await this.#archiveAll();
      if (await (await requirePrimary(work)).server.isMigrating({ lock: lockName(database), database }))
        throw new OperationError('migrations are running, so try again later');
      await this.#requireRequest(request);
      this.leavingFor = request;
      await using _ =
        fileWriters.length === 0 ? undefined : await volumes.stopServices([...fileWriters, RUN_ID], signal);
      await fence.close();
      // On Galera, this waits for the last writes of the other servers.
      await positionOn(await siteServer(work), work);
      const isArchived = await Promise.race([
        this.#archiveAll().then(() => true),
        sleep(TIMING.last, signal, { ref: false }),
      ]);
      if (isArchived !== true) throw new OperationError('its last snapshots did not finish');
      await this.#requireRequest(request);
      return true;
    } catch (error) {
      log(`it stays the primary site: ${messageOf(error)}`, 'warn');
      this.#refused = { id: request.id, reason: messageOf(error) };
      this.leavingFor = undefined;
      return false;
    }
  }

  /** The position comes first, so that this site can follow the next one even if it is killed right after the release. */
  async #stepDown({ id, url }: PromotionRequest): Promise<Entry | undefined> {
    const { work, open } = this.#deps;
    const { head } = this;
    if (head === undefined) return undefined;
    const { server } = await requirePrimary(work);
    if ((await writesAfter(head, server)) !== 0)
      throw new OperationError('the database has taken a write after it was closed');
    await positionOn(server.site, work, {
      set: JSON.stringify(positionAt(head)),
    });
    return appendRelease(
      { archive: await open(), head, last: head.number },
      { released: 'planned', request: id, url },
    );
  }
}
