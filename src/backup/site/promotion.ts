/**
 * Promotes a replica site to the primary site.
 *
 * Two sites must never both extend the history, yet they cannot rely on reaching each other, and their clocks need not
 * agree. All that they share is the archive, whose entries are numbered, and can be created only if their number is free.
 * So the role moves by two entries (see handover.ts), and whoever creates one first has won:
 *
 * 1. `release` catches up while the primary site still takes writes, to keep the outage short. It then requests that
 *    site to stop, archive its last writes, and append a release entry. With `--force` this site appends the entry
 *    itself, and the writes that were not archived are lost.
 * 2. `promote` applies the rest of the rows and files, and appends a promotion entry directly after the release entry.
 *    If that number is taken, another site has been promoted, and this one stays a replica.
 *
 * Between the two steps no site takes writes. The release entry names no successor, so any replica can take the second
 * step, and an interrupted promotion can be repeated.
 */
import { positionOn, siteServer } from './site-database.ts';
import { OperationError, UserError } from '../../base/errors.ts';
import { type Archive, type Entry, DamagedArchive } from '../archive/archive.ts';
import { erasuresAfter } from '../restore/later-writes.ts';
import { holdMigrationsSql } from '../../database/migration-hold.ts';
import type { Work } from '../restore/work.ts';
import { endOf, History } from '../archive/history.ts';
import { erasureStatement, MINIMAL_IMAGE } from '../../database/erasure.ts';
import { appendPromotion, appendRelease, REQUEST } from './handover.ts';
import type { ReplicaSite } from './replica-site.ts';
import type { RestorePlan } from '../restore/plan-restore.ts';
import { sleep } from '../../base/sleep.ts';
import { timeText } from '../../base/format.ts';
import { isAt } from './position.ts';
import type { PromotionGoal } from './requests.ts';
import { randomUUID } from 'node:crypto';
import { UNCERTAIN } from '../../database/backup/site-fence.ts';
import type { FileMirror } from './file-mirror.ts';
import { pointSchema } from '../archive/format.ts';

/** All values are in ms. A primary site that has written nothing for `silence` is taken to be down. */
const TIMING = { poll: 100, base: 1_000, renewal: 10_000, silence: 60_000 } as const;
const FORCE = 'If it is lost: holdfast site promote --force';

const OVERTAKEN = 'another site has been promoted meanwhile';
/** A request's statements travel in its URL. */
const STATEMENTS_AT_ONCE = 10;

export class Promotion {
  readonly #site: ReplicaSite;
  /** The archive, open for writing. */
  readonly #archive: Archive;
  readonly #goal: PromotionGoal;
  readonly #work: Work;

  constructor(site: ReplicaSite, archive: Archive, goal: PromotionGoal, work: Work) {
    [this.#site, this.#archive, this.#goal, this.#work] = [site, archive, goal, work];
  }

  /** Ends the primary site's writes, but only once this site has nearly all of them. */
  async demotePrimary(): Promise<void> {
    const site = this.#site;
    const { head } = site.tail;
    if (!this.#goal.isForced && head.site === undefined)
      throw new UserError(
        `the primary site runs without backup.site, so it cannot be asked to stop. Release that key there first. ${FORCE}`,
      );
    if (site.goal?.plan !== undefined && this.#goal.plan === undefined)
      throw new UserError(
        `a promotion to ${timeText(site.goal.plan.time)} was interrupted, so repeat its --to or --before. To give that point up: holdfast site follow`,
      );
    site.goal = this.#goal;
    try {
      await site.withRows(async () => this.#catchUp(await site.tail.refresh()));
      await site.withFiles((files) => this.#mirror(files, site.tail.head, !this.#goal.isForced));
      await (this.#goal.isForced ? this.#force() : this.#request());
      site.goal = { ...this.#goal, releasedAt: site.tail.head.number };
    } catch (error) {
      site.goal = undefined;
      throw error;
    }
  }

  async #catchUp(entry: Entry): Promise<void> {
    const [{ rows, tail }, { plan }, { progress, signal }] = [this.#site, this.#goal, this.#work];
    const isThere = (): boolean =>
      isAt(rows.position, plan?.point ?? endOf(entry)) ||
      (plan === undefined && (rows.position?.entry ?? 0) >= entry.number);
    // Once the primary site has stopped, no better base backup can follow.
    const isForced = this.#goal.isForced || tail.head.site?.released !== undefined;
    const requireAlive = this.#watchdog();
    do {
      signal.throwIfAborted();
      progress('applying the rest of the archive');
      if ((await rows.step({ plan, isForced }).catch(throwWithEarlierTimeHint)) || isThere()) continue;
      if (rows.divergence !== undefined) throw new UserError(rows.divergence);
      progress(`waiting for a base backup, because ${rows.obstacle?.reason}`);
      await sleep(TIMING.base, signal);
      requireAlive(await tail.refresh());
    } while (!isThere());
  }

  #watchdog(): (head: Entry) => void {
    const { clock } = this.#archive;
    let seen = { number: 0, at: 0 };
    return ({ number }) => {
      if (number !== seen.number) seen = { number, at: clock.uptime };
      if (clock.uptime - seen.at > TIMING.silence)
        throw new OperationError(`the primary site does not respond. ${FORCE}`);
    };
  }

  #mirror(files: FileMirror, entry: Entry, isComplete: boolean): Promise<void> {
    const { plan } = this.#goal;
    this.#work.progress('copying the last files');
    return plan === undefined && isComplete
      ? files.follow(entry)
      : files.restore(plan?.archiveTime ?? entry.time, this.#goal.isForced);
  }

  async #force(): Promise<void> {
    const { tail } = this.#site;
    while ((await tail.refresh()).site?.released === undefined) {
      this.#work.signal.throwIfAborted();
      if ((this.#goal.writer ?? tail.head.writer) !== tail.head.writer) throw new OperationError(OVERTAKEN);
      await appendRelease(
        { archive: this.#archive, head: tail.head, last: tail.last },
        { released: 'forced' },
      );
    }
  }

  async #request(): Promise<void> {
    const [{ tail }, archive, { installation, progress, signal }] = [this.#site, this.#archive, this.#work];
    const [id, requireAlive, { writer }] = [randomUUID(), this.#watchdog(), tail.head];
    let renewedAt = -Infinity;
    await using _ = { [Symbol.asyncDispose]: () => archive.store.remove(REQUEST).catch(() => undefined) };
    for (let head = await tail.refresh(); head.site?.released === undefined; head = await tail.refresh()) {
      const { segment, time, site: { refused } = {} } = head;
      signal.throwIfAborted();
      requireAlive(head);
      if (refused?.id === id)
        throw new OperationError(`the primary site has kept its role: ${refused.reason}`);
      if (head.writer !== writer) throw new OperationError(OVERTAKEN);
      progress('waiting for the primary site to stop, and to archive the rest');
      if (time - renewedAt > TIMING.renewal) {
        await archive.store.remove(REQUEST);
        await archive.createNote(REQUEST, { id, segment, time, url: installation.settings.site?.url });
        renewedAt = time;
      }
      await sleep(TIMING.poll, signal);
    }
  }

  /** Makes this site the archive's writer. */
  promote(holdsMigrations: boolean): Promise<void> {
    const [site, { plan, isForced }] = [this.#site, this.#goal];
    return site.withRows(async () => {
      const released = await site.tail.refresh();
      const kind = released.site?.released;
      if (kind === undefined) throw new OperationError(OVERTAKEN);
      if (kind === 'forced' && !isForced)
        throw new UserError(`the primary site has not archived its last writes. ${FORCE}`);
      await this.#catchUp(released);
      await site.withFiles(async (files) => {
        await this.#mirror(files, released, kind === 'planned');
        if (plan !== undefined) await this.#goBack(plan, holdsMigrations);
        const promotion = {
          released,
          from: plan?.point ?? pointSchema.parse(site.rows.position),
          continues: plan === undefined,
        };
        if (!(await appendPromotion(this.#archive, promotion, this.#work)))
          throw new OperationError(OVERTAKEN);
        site.end();
      });
    });
  }

  /** Does what a restore does to earlier data. Should another site win after all, this data no longer matches any position. */
  async #goBack(plan: RestorePlan, holdsMigrations: boolean): Promise<void> {
    const later = await erasuresAfter(
      await History.read(this.#archive, () => undefined),
      plan.readUntil,
      this.#work,
    );
    const erasures = [...plan.erasures, ...later].map(erasureStatement);
    const statements = [...(holdsMigrations ? holdMigrationsSql(timeText(plan.time)) : []), ...erasures];
    if (statements.length === 0) return;
    const server = await siteServer(this.#work);
    await positionOn(server, this.#work, { set: UNCERTAIN });
    while (statements.length > 0)
      await positionOn(server, this.#work, {
        statements: [MINIMAL_IMAGE, ...statements.splice(0, STATEMENTS_AT_ONCE)],
      });
  }
}

/** The archive's end cannot be reached after a gap without a base backup, or through a damaged entry. */
function throwWithEarlierTimeHint(error: unknown): never {
  if (!(error instanceof UserError || error instanceof DamagedArchive)) throw error;
  throw new UserError(`${error.message}. To continue from an earlier time, add --to TIME`);
}
