/** Stores the request for a promotion, and takes it to its end by the steps that promotion-steps.ts decides on. */
import pLimit from 'p-limit';
import { messageOf, parseJson, sleep, UserError } from '@holdfast/base';
import { isOwnEntry } from './handover.ts';
import type { SiteDependencies } from './primary-site.ts';
import { nextStep, PATIENCE, type PromotionFacts, type PromotionStep } from './promotion-steps.ts';
import { PromotionAttempt } from './promotion.ts';
import type { ReplicaSite } from './replica-site.ts';
import { covers, isOpen, type PromotionOrder, promotionSchema, type StoredPromotion } from './requests.ts';

/** All values are in ms. */
const TIMING = { poll: 100, idle: 1_000, retry: 1_000 } as const;
const MOST_WARNINGS = 50;

export class PromotionKeeper {
  readonly #deps: SiteDependencies;
  readonly #replica: () => ReplicaSite | undefined;
  readonly #startedAt: number;
  /** A request is replaced only between two steps. */
  readonly #betweenSteps = pLimit(1);
  readonly #saving = pLimit(1);
  #interruption = new AbortController();
  #isLoaded = false;
  #attempt: PromotionAttempt | undefined;
  #failure: PromotionFacts['failure'];
  /** The last request, also once it has ended. */
  request: StoredPromotion | undefined;

  constructor(deps: SiteDependencies, replica: () => ReplicaSite | undefined) {
    this.#deps = deps;
    this.#replica = replica;
    this.#startedAt = deps.clock.now();
  }

  /** A replica must know the request before it applies a row, because it must not pass the request's point. */
  load(): Promise<void> {
    return this.#saving(async () => {
      if (this.#isLoaded) return;
      const text = await this.#deps.work.installation.promotion.read();
      this.request = promotionSchema.safeParse(parseJson(text)).data;
      this.#isLoaded = true;
    });
  }

  async run(): Promise<void> {
    while (!this.#deps.work.signal.aborted) {
      this.#interruption = new AbortController();
      const signal = AbortSignal.any([this.#deps.work.signal, this.#interruption.signal]);
      while (!signal.aborted) await sleep(await this.#betweenSteps(() => this.#turn(signal)), signal);
    }
  }

  /** Returns whether the stored request stands for this order. */
  has(order: PromotionOrder): boolean {
    const { request } = this;
    return request !== undefined && (isOpen(request) || request.id === order.id) && covers(request, order);
  }

  submit(order: PromotionOrder): Promise<void> {
    return this.#replace(() => ({ ...order, at: this.#deps.clock.now(), warnings: [] }));
  }

  /** A request that the primary site may be about to grant is kept, so that it can resume. */
  async cancel(): Promise<void> {
    if (this.request === undefined) return;
    await this.#replace((request) =>
      isOpen(request) && !this.#isReleased
        ? { ...request, ended: { at: this.#deps.clock.now(), reason: 'site follow has cancelled it' } }
        : undefined,
    );
  }

  /** The next change of the request stores the warning, for whichever command follows it. */
  warn(text: string): void {
    const { request } = this;
    if (isOpen(request) && request.warnings.length < MOST_WARNINGS && !request.warnings.includes(text))
      this.request = { ...request, warnings: [...request.warnings, text] };
  }

  async noteInexact(): Promise<void> {
    if (isOpen(this.request)) await this.#save({ isInexact: true });
  }

  #replace(next: (request: StoredPromotion | undefined) => StoredPromotion | undefined): Promise<void> {
    this.#interruption.abort();
    return this.#betweenSteps(async () => {
      if (this.#replica() === undefined)
        throw new UserError('the role of this site has changed. See: holdfast site status');
      const request = next(this.request);
      await this.#saving(async () => {
        await this.#write(request);
        this.request = request;
      });
      await this.#forgetAttempt();
    });
  }

  #save(changes: Partial<StoredPromotion>): Promise<void> {
    return this.#saving(async () => {
      if (this.request === undefined) return;
      await this.#write({ ...this.request, ...changes });
      this.request = { ...this.request, ...changes };
    });
  }

  #write(request: StoredPromotion | undefined): Promise<void> {
    return this.#deps.work.installation.promotion.write(JSON.stringify(request ?? null));
  }

  async #forgetAttempt(): Promise<void> {
    await this.#attempt?.withdraw();
    this.#attempt = undefined;
    this.#failure = undefined;
    this.#deps.work.progress('');
  }

  /** Takes one step, and returns the pause before the next, which a new request cuts short. */
  async #turn(signal: AbortSignal): Promise<number> {
    try {
      await this.load();
      return this.request === undefined ? TIMING.idle : await this.#step(this.request, signal);
    } catch (error) {
      if (!signal.aborted && isOpen(this.request))
        await this.#noteFailure(messageOf(error), error instanceof UserError);
      return TIMING.retry;
    }
  }

  /** After the release a failure ends nothing, so a lasting one is stored for the command and the status. */
  async #noteFailure(problem: string, isFinal: boolean): Promise<void> {
    const now = this.#deps.clock.now();
    const { since, problem: before } = this.#failure ?? { since: now, problem: undefined };
    if (problem !== before) this.#deps.log(`the promotion: ${problem}`, 'warn');
    this.#failure = { since, problem, isFinal };
    this.#deps.work.progress(`trying again: ${problem}`);
    if (this.#isReleased && (isFinal || now - since > PATIENCE.planned) && problem !== this.request?.problem)
      await this.#save({ problem }).catch(() => undefined);
  }

  get #isReleased(): boolean {
    return this.#replica()?.tail.head.site?.released !== undefined;
  }

  async #step(request: StoredPromotion, signal: AbortSignal): Promise<number> {
    const { clock, fence, work } = this.#deps;
    const attempt = await this.#currentAttempt();
    const step = nextStep(request, {
      now: clock.now(),
      startedAt: this.#startedAt,
      isPrimary: this.#replica() === undefined && fence.isOpen,
      replica: attempt?.progress(),
      failure: this.#failure,
    });
    if (step.kind === 'wait') return isOpen(request) ? TIMING.poll : TIMING.idle;
    if (step.kind === 'end') await this.#end(step);
    else if (step.kind === 'resume') await this.#save({ ended: undefined });
    else
      await attempt?.take(step.kind, { request, work: { ...work, signal }, save: (one) => this.#save(one) });
    this.#failure = undefined;
    return step.kind === 'ask' ? TIMING.poll : 0;
  }

  /** Returns undefined unless this site follows another one's entries. */
  async #currentAttempt(): Promise<PromotionAttempt | undefined> {
    const site = this.#replica();
    if (site === undefined || (await isOwnEntry(site.tail.head, this.#deps.work.installation)))
      return undefined;
    if (this.#attempt?.site !== site) this.#attempt = new PromotionAttempt(site, this.#deps);
    return this.#attempt;
  }

  async #end({ reason, isOutdated }: Extract<PromotionStep, { kind: 'end' }>): Promise<void> {
    const { clock, log } = this.#deps;
    await this.#save({ ended: { at: clock.now(), reason, isOutdated }, problem: undefined });
    log(reason === undefined ? 'this is the primary site now' : `the promotion has failed: ${reason}`);
    await this.#forgetAttempt();
  }
}
