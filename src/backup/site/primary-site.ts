/** A site while it writes the archive, or tries to. It takes writes only after it has stored an entry, which no other site can have done. */
import { requirePrimary } from '../restore/swap.ts';
import { OperationError, messageOf } from '../../base/errors.ts';
import type { Entry, Archive } from '../archive/archive.ts';
import type { FenceKeeper } from './fence-keeper.ts';
import { type PromotionRequest, appendRelease, requestSchema, isCurrent, REQUEST } from './handover.ts';
import { pollUntil } from '../../base/poll.ts';
import { BackupService } from '../archiver/backup-service.ts';
import { positionAt } from './position.ts';
import type { WriterSite } from '../archiver/log-archiver.ts';
import type { Work } from '../restore/work.ts';
import type { EntryHeader } from '../archive/format.ts';
import { writesAfter } from './own-writes.ts';
import type { ArchiveSource } from '../installation.ts';
import type { ArchiveClock } from '../archive/archive-clock.ts';
import type { Log } from '../../base/log.ts';

export interface SiteDependencies {
  readonly work: Work;
  readonly log: Log;
  readonly clock: ArchiveClock;
  readonly fence: FenceKeeper;
  readonly open: (source?: ArchiveSource) => Promise<Archive>;
}

const REQUEST_POLL_MS = 1_000;

export class PrimarySite implements WriterSite {
  readonly service: BackupService;
  readonly #deps: SiteDependencies;
  /** The last entry that this site has written. */
  head: Entry | undefined;
  /** The request for which it is giving up its role. */
  leavingFor: PromotionRequest | undefined;
  #refused: NonNullable<EntryHeader['site']>['refused'];

  constructor(deps: SiteDependencies) {
    this.#deps = deps;
    this.service = new BackupService(deps.work.installation, deps.log, deps.clock, () => deps.open());
  }

  note(): EntryHeader['site'] {
    return { url: this.#deps.work.installation.settings.site?.url, refused: this.#refused };
  }

  onAppend(entry: Entry | undefined): void {
    const { fence } = this.#deps;
    this.head = entry;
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
    return request && this.#release(request);
  }

  async #untilDrained(signal: AbortSignal): Promise<PromotionRequest | undefined> {
    let archive: Archive | undefined;
    const attempt = async (): Promise<PromotionRequest | undefined> => {
      if (this.head === undefined) return undefined;
      const request = await (archive ??= await this.#deps.open()).note(REQUEST, requestSchema);
      const isDue =
        request !== undefined && request.id !== this.#refused?.id && isCurrent(request, this.head);
      return isDue && (await this.#drain(request, signal)) ? request : undefined;
    };
    return pollUntil(() => attempt().catch(() => undefined), { interval: REQUEST_POLL_MS, signal });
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
      await this.service.takeSnapshots();
      await this.service.flush();
      this.leavingFor = request;
      await using _ = fileWriters.length === 0 ? undefined : await volumes.stopServices(fileWriters, signal);
      await fence.close();
      await (await requirePrimary(work)).server.site.position({ database });
      await this.service.takeSnapshots();
      await this.service.flush();
      return true;
    } catch (error) {
      log(`it stays the primary site: ${messageOf(error)}`, 'warn');
      [this.#refused, this.leavingFor] = [{ id: request.id, reason: messageOf(error) }, undefined];
      return false;
    }
  }

  /** The position comes first, so that this site can follow the next one even if it is killed right after the release. */
  async #release({ url }: PromotionRequest): Promise<Entry | undefined> {
    const [{ work, open }, { head }] = [this.#deps, this];
    if (head === undefined) return undefined;
    const { server } = await requirePrimary(work);
    if ((await writesAfter(head, server)) !== 0)
      throw new OperationError('the database has taken a write after it was closed');
    await server.site.position({
      database: work.installation.settings.database,
      set: JSON.stringify(positionAt(head)),
    });
    return appendRelease({ archive: await open(), head, last: head.number }, { released: 'planned', url });
  }
}
