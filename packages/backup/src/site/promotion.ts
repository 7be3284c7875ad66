/** Carries out the steps of a promotion that change the archive or this site's data. Each can be repeated. */
import { sleep, UserError } from '@holdfast/base';
import { timeText } from '@holdfast/base/text';
import { UNCERTAIN } from '@holdfast/mariadb-ha/backup';
import { erasureStatement, holdMigrationsSql, MINIMAL_IMAGE } from '@holdfast/mariadb/tables';
import { type Archive, type Entry, DamagedArchive } from '../archive/archive.ts';
import { pointSchema } from '../archive/format.ts';
import { endOf, History } from '../archive/history.ts';
import { erasuresAfter } from '../restore/later-writes.ts';
import type { RestorePlan } from '../restore/plan-restore.ts';
import type { Work } from '../restore/work.ts';
import type { FileMirror } from './file-mirror.ts';
import { appendPromotion, appendRelease, checkedAt, writeRequest } from './handover.ts';
import { isAt } from './position.ts';
import type { SiteDependencies } from './primary-site.ts';
import type { PromotionFacts, PromotionStep } from './promotion-steps.ts';
import type { ReplicaSite } from './replica-site.ts';
import type { Checked, StoredPromotion } from './requests.ts';
import { positionOn, siteServer } from './site-database.ts';
import { REQUEST, REQUEST_PERIOD } from '../archive/promotion-requests.ts';

/** All values are in ms. */
const TIMING = { base: 1_000 } as const;
/** A request's statements travel in its URL. */
const STATEMENTS_AT_ONCE = 10;

interface Task {
  readonly request: StoredPromotion;
  readonly work: Work;
  readonly save: (changes: Partial<StoredPromotion>) => Promise<void>;
}

/** One process's work on a request. What it remembers only saves time, so a successor can begin without it. */
export class PromotionAttempt {
  readonly site: ReplicaSite;
  readonly #deps: SiteDependencies;
  #archive: Archive | undefined;
  #heard: { readonly number: number; readonly at: number } | undefined;
  #current: Checked | undefined;
  /** The entry that `#current` describes. */
  #checked: Entry | undefined;
  #askedAt = -Infinity;

  constructor(site: ReplicaSite, deps: SiteDependencies) {
    this.site = site;
    this.#deps = deps;
  }

  progress(): PromotionFacts['replica'] {
    const { head } = this.site.tail;
    if (head.number !== this.#heard?.number)
      this.#heard = { number: head.number, at: this.#deps.clock.now() };
    // The primary site may refuse a request because something has changed there. So after a new refusal, the last check counts as
    // outdated until this site has caught up again, and the promotion can then report the change instead of the refusal.
    const isCheckCurrent = head.site?.refused?.id === this.#checked?.site?.refused?.id;
    return { head, heardAt: this.#heard.at, current: isCheckCurrent ? this.#current : undefined };
  }

  async take(kind: Exclude<PromotionStep['kind'], 'wait' | 'resume' | 'end'>, task: Task): Promise<void> {
    const { tail } = this.site;
    this.#archive ??= await this.#deps.open();
    const archive = this.#archive;
    switch (kind) {
      case 'catch-up':
        return this.#catchUp(archive, task);
      case 'ask':
        return this.#ask(archive, task);
      case 'force':
        await appendRelease({ archive, head: tail.head, last: tail.last }, { released: 'forced' });
        await tail.refresh();
        return;
      case 'take-over':
        return this.site.withRows(() => this.#takeOver(archive, task));
    }
  }

  /** A request that a lock keeps expires instead. */
  async withdraw(): Promise<void> {
    if (this.#askedAt > -Infinity) await this.#archive?.store.remove(REQUEST).catch(() => undefined);
  }

  /** The primary site still takes writes meanwhile, which keeps the pause short. */
  async #catchUp(archive: Archive, task: Task): Promise<void> {
    const { site } = this;
    const head = await site.tail.refresh();
    if (!(await site.withRows(() => this.#applyRows(head, task)))) return;
    await site.withFiles((files) => mirror(files, site.tail.head, !task.request.isForced, task));
    this.#current = await checkedAt(archive, head);
    this.#checked = head;
  }

  /** Returns false if it has to wait for a base backup. */
  async #applyRows(entry: Entry, { request, work: { progress, signal } }: Task): Promise<boolean> {
    const { rows, tail } = this.site;
    const { plan } = request;
    const isThere = (): boolean =>
      isAt(rows.position, plan?.point ?? endOf(entry)) ||
      (plan === undefined && (rows.position?.entry ?? 0) >= entry.number);
    // Once the primary site has stopped, no better base backup can follow.
    const isForced = request.isForced || tail.head.site?.released !== undefined;
    for (;;) {
      signal.throwIfAborted();
      progress('applying the rest of the archive');
      const hasWorked = await rows.step({ plan, isForced }).catch(throwWithEarlierTimeHint);
      if (isThere()) return true;
      if (!hasWorked) break;
    }
    if (rows.divergence !== undefined) throw new UserError(rows.divergence);
    progress(`waiting for a base backup, because ${rows.obstacle?.reason}`);
    await sleep(TIMING.base, signal);
    return false;
  }

  async #ask(archive: Archive, { request: { id, checked }, work }: Task): Promise<void> {
    const { segment, time } = this.site.tail.head;
    work.progress('waiting for the primary site to stop, and to archive the rest');
    if (time - this.#askedAt > REQUEST_PERIOD) {
      const { url } = work.installation.settings.site ?? {};
      if (await writeRequest(archive, { id, segment, time, url, checked })) this.#askedAt = time;
    }
    await this.site.tail.refresh();
  }

  async #takeOver(archive: Archive, task: Task): Promise<void> {
    const { site } = this;
    const { plan } = task.request;
    const released = await site.tail.refresh();
    if (released.site?.released === undefined || !(await this.#applyRows(released, task))) return;
    const entry = await site.withFiles(async (files) => {
      await mirror(files, released, released.site?.released === 'planned', task);
      if (plan !== undefined) await goBack(archive, plan, task);
      await prepareStart(archive, released, task);
      const from = plan?.point ?? pointSchema.parse(site.rows.position);
      return appendPromotion(archive, { released, from, continues: plan === undefined }, task.work);
    });
    if (entry === undefined) return;
    site.end();
    await this.#deps.fence.open();
  }
}

/** This comes before the promotion entry, because the controller starts the ledger as soon as it learns of that. */
async function prepareStart(archive: Archive, released: Entry, { request, work, save }: Task): Promise<void> {
  const { plan, holdsMigrations, hasLedger } = request;
  const lossless = released.site?.released === 'planned' && plan === undefined;
  // A log keeps the origin of its checkpoint, and gets a new one if it has none.
  const name = lossless ? released.state : undefined;
  if (hasLedger)
    await work.installation.promotion.setCheckpoints(name ? (await archive.readState(name)).checkpoints : {});
  const { isHeld } = await positionOn(await siteServer(work), work);
  const time = plan?.time ?? Math.floor(archive.clock.shown(released.time));
  await save({ result: { lossless, time, migrationsHeld: holdsMigrations || isHeld === true } });
}

function mirror(
  files: FileMirror,
  entry: Entry,
  isComplete: boolean,
  { request, work }: Task,
): Promise<void> {
  const { plan, isForced } = request;
  work.progress('copying the last files');
  return plan === undefined && isComplete
    ? files.follow(entry)
    : files.restore(plan?.archiveTime ?? entry.time, isForced);
}

/** Does what a restore does to earlier data. Should another site win after all, this data no longer matches any position. */
async function goBack(archive: Archive, plan: RestorePlan, { request, work }: Task): Promise<void> {
  const later = await erasuresAfter(await History.read(archive, () => undefined), plan.readUntil, work);
  const erasures = [...plan.erasures, ...later].map(erasureStatement);
  const statements = [
    ...(request.holdsMigrations ? holdMigrationsSql(timeText(plan.time), plan.migrated) : []),
    ...erasures,
  ];
  if (statements.length === 0) return;
  const server = await siteServer(work);
  await positionOn(server, work, { set: UNCERTAIN });
  while (statements.length > 0)
    await positionOn(server, work, {
      statements: [MINIMAL_IMAGE, ...statements.splice(0, STATEMENTS_AT_ONCE)],
    });
}

/** The archive's end cannot be reached after a gap without a base backup, or through a damaged entry. */
function throwWithEarlierTimeHint(error: unknown): never {
  if (!(error instanceof UserError || error instanceof DamagedArchive)) throw error;
  throw new UserError(`${error.message}. To continue from an earlier time, add --to TIME`);
}
