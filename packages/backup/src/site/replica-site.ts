/** A site while it follows the archive. The archive's end, rows and files are followed independently, so that a restore or a large file delays nothing else. */
import pLimit from 'p-limit';
import { messageOf, OperationError, restartDelay, sleep } from '@holdfast/base';
import type { ArchiveTail } from './archive-tail.ts';
import type { Work } from '../restore/work.ts';
import { RowFollower } from './row-follower.ts';
import { WrongKey } from '../archive/sealing.ts';
import type { seed } from './seed.ts';
import { FileMirror } from './file-mirror.ts';
import type { PromotionGoal } from './requests.ts';
import { isOwnEntry } from './handover.ts';
import { siteServer } from './site-database.ts';

/** All values are in ms. A failed restore is repeated rarely, because it reads a whole base backup. */
const TIMING = { archive: 250, rows: 50, files: 1_000, waiting: 2_000 } as const;
const BACKOFF = { first: 1_000, most: 60_000 };

type Part = 'archive' | 'rows' | 'files';

export class ReplicaSite {
  readonly tail: ArchiveTail;
  readonly rows: RowFollower;
  readonly files: FileMirror;
  readonly #work: Work;
  readonly #queues = { archive: pLimit(1), rows: pLimit(1), files: pLimit(1) };
  readonly #over = new AbortController();
  /** During a promotion the site has no delay, and must not pass the promotion's point. */
  readonly #goal: () => PromotionGoal | undefined;
  /** When the last pass over the files ended. It is unset until the first, which copies all of them. */
  filesFollowedAt: number | undefined;
  readonly failures: Partial<Record<Part, { readonly since: number; readonly problem: string } | undefined>> =
    {};

  constructor(tail: ArchiveTail, work: Work, seedWith: typeof seed, goal: () => PromotionGoal | undefined) {
    this.#goal = goal;
    this.#work = { ...work, signal: AbortSignal.any([work.signal, this.#over.signal]) };
    this.tail = tail;
    this.files = new FileMirror(tail.archive, this.#work);
    this.rows = new RowFollower({
      tail,
      work: this.#work,
      server: () => siteServer(this.#work),
      seed: seedWith,
      setFilesAside: () => this.withFiles((files) => files.setAside()),
    });
  }

  /** Runs until the archive's last entry is this site's own, `end` is called, or the process stops. */
  async run(): Promise<void> {
    await using _ = this.files;
    await Promise.all([
      this.#repeat('archive', () => this.#followArchive()),
      this.#repeat('rows', () => this.#followRows()),
      this.#repeat('files', () => this.#followFiles()),
    ]);
  }

  end(): void {
    this.#over.abort();
  }

  get isOver(): boolean {
    return this.#work.signal.aborted;
  }

  /** Runs a task while no rows are applied. */
  withRows<Result>(task: () => Promise<Result>): Promise<Result> {
    return this.#inTurn('rows', task);
  }

  withFiles<Result>(task: (files: FileMirror) => Promise<Result>): Promise<Result> {
    return this.#inTurn('files', () => task(this.files));
  }

  #inTurn<Result>(part: Part, task: () => Promise<Result>): Promise<Result> {
    return this.#queues[part](() => {
      if (this.#work.signal.aborted)
        throw new OperationError('the role of this site has changed. See: holdfast site status');
      return task();
    });
  }

  /** @param step returns the pause before the next one */
  async #repeat(part: Part, step: () => Promise<number>): Promise<void> {
    const { signal, warn } = this.#work;
    for (let failures = 0; !signal.aborted;)
      try {
        const pause = await this.#inTurn(part, step);
        failures = 0;
        this.failures[part] = undefined;
        await sleep(pause, signal);
      } catch (error) {
        // The installation may have been given another key.
        if (error instanceof WrongKey) await sleep(TIMING.waiting, signal).then(() => this.end());
        if (signal.aborted) return;
        const problem = messageOf(error);
        const before = this.failures[part];
        if (problem !== before?.problem) warn(problem);
        this.failures[part] = { since: before?.since ?? this.tail.archive.clock.now(), problem };
        const isRestoring = this.#isRestoring(part);
        if (isRestoring) failures += 1;
        await sleep(isRestoring ? restartDelay(failures, BACKOFF) : BACKOFF.first, signal);
      }
  }

  #isRestoring(part: Part): boolean {
    return part === 'rows' && this.rows.obstacle !== undefined;
  }

  async #followArchive(): Promise<number> {
    if (await isOwnEntry(await this.tail.refresh(), this.#work.installation)) this.end();
    return TIMING.archive;
  }

  async #followRows(): Promise<number> {
    const { installation, progress } = this.#work;
    const { rows, tail } = this;
    const { head } = tail;
    const isCurrent = (): boolean => rows.position?.entry === head.number && rows.obstacle === undefined;
    if (isCurrent() || (await isOwnEntry(head, installation))) return TIMING.rows;
    const goal = this.#goal();
    const limit = goal === undefined ? { delay: installation.settings.site?.delay } : { plan: goal.plan };
    if (await rows.step(limit).finally(() => progress(''))) return isCurrent() ? TIMING.rows : 0;
    return (rows.obstacle ?? rows.divergence) === undefined ? TIMING.files : TIMING.waiting;
  }

  async #followFiles(): Promise<number> {
    const { position } = this.rows;
    const { head, archive } = this.tail;
    if (position !== undefined && Object.keys(head.volumes ?? {}).length > 0)
      await this.files.follow(position.entry === head.number ? head : await archive.header(position.entry));
    this.filesFollowedAt = position && archive.clock.now();
    return TIMING.files;
  }
}
