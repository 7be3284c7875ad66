/**
 * Sends one application's notifications, on both platforms. It acts only when it is given a fresh status, so a controller that hangs
 * or cannot observe sends no heartbeat. A message is stored before it is sent, and removed once it was accepted.
 */
import * as z from 'zod';
import { defined, messageOf as errorText, parseJson, restartDelay, type LogLevel } from '@holdfast/base';
import { notifyUrl, type Notify, type SecretSource } from '@holdfast/spec';
import type { NotifyStatus, NotifyTest } from '../../platform/status.ts';
import type { AppStatus } from '../control.ts';
import { concernsOf, type Concerns } from './concerns.ts';
import { isWell, nextIncidents, NO_INCIDENTS, openSchema, type Incidents } from './incidents.ts';
import { messageOf, messageSchema, testMessage, type Message, type Sender } from './message.ts';
import { MessageRefused } from './receivers.ts';

/** In ms. */
const HEARTBEAT_INTERVAL = 60_000;
const RETRY = { first: 5_000, most: 300_000 };
/** After this many refusals in a row, a message no longer holds the later ones back. */
const MOST_REFUSALS = 3;
/** A message is tried for this many ms. */
const GIVE_UP_AFTER = 86_400_000;
const MOST_MESSAGES = 100;
const KEYS = ['webhook', 'heartbeat'] as const;

const storedSchema = z.object({
  open: z.array(openSchema),
  ended: z.record(z.string(), z.number()),
  outbox: z.array(messageSchema),
  test: z.object({ id: z.string(), ok: z.boolean(), results: z.array(z.string()) }).optional(),
});

export interface NotifierDependencies {
  /** `save` must fail if another controller has written since `load`. */
  readonly store: { load(): Promise<string | undefined>; save(text: string): Promise<void> };
  /** Returns the value of a source. Its errors must not contain that value. */
  readonly read: (source: SecretSource, where: string) => Promise<string>;
  readonly call: (url: URL, message?: Message) => Promise<void>;
  /** It is false once this controller no longer leads. */
  readonly mayAct: () => boolean;
  readonly log: (text: string, level: LogLevel) => void;
  readonly now: () => number;
}

export interface NotifyFacts extends Omit<Sender, 'app'> {
  readonly status: AppStatus;
  readonly settings: Notify;
  /** A staging copy has the original's URLs, and must not use them. */
  readonly isCopy: boolean;
  /** The id of a requested test. */
  readonly test?: string | undefined;
}

interface State extends Incidents {
  readonly outbox: readonly Message[];
  readonly test?: NotifyTest | undefined;
}

const EMPTY: State = { ...NO_INCIDENTS, outbox: [] };

interface Attempts {
  failures: number;
  nextAt: number;
  problem?: string;
  /** How many calls in a row were refused, and the id of the last one's message. */
  refused?: { readonly times: number; readonly id: string | undefined };
}

export class Notifier {
  readonly #deps: NotifierDependencies;
  readonly #attempts: Record<keyof Notify, Attempts> = {
    webhook: { failures: 0, nextAt: 0 },
    heartbeat: { failures: 0, nextAt: 0 },
  };
  #state: State | undefined;
  #saved: string | undefined;
  #storeProblem: string | undefined;
  #work: Promise<void> | undefined;

  constructor(deps: NotifierDependencies) {
    this.#deps = deps;
  }

  get status(): NotifyStatus {
    const problem = this.#storeProblem ?? this.#attempts.webhook.problem ?? this.#attempts.heartbeat.problem;
    return defined({ problem, test: this.#state?.test });
  }

  /** Ignores the facts while it still works on earlier ones. It does not throw, and callers need not wait for it. */
  observe(facts: NotifyFacts): Promise<void> {
    this.#work ??= this.#handle(facts)
      .catch((error: unknown) => {
        // The stored state counts, whoever has written it.
        this.#state = undefined;
        const problem = `the state of the notifications cannot be stored: ${errorText(error)}`;
        if (problem !== this.#storeProblem) this.#deps.log(problem, 'warn');
        this.#storeProblem = problem;
      })
      .finally(() => {
        this.#work = undefined;
      });
    return this.#work;
  }

  async #handle(facts: NotifyFacts): Promise<void> {
    const { status, settings, isCopy, test } = facts;
    const concerns = concernsOf(status);
    this.#state ??= await this.#load();
    const before = this.#state;
    let state = await this.#save(
      isCopy ? { ...EMPTY, test: before.test } : nextState(before, concerns, facts, this.#deps.now()),
    );
    const silence = (): string | undefined =>
      whyNoHeartbeat(facts, isWell(state, concerns) && state.outbox.length === 0);
    if (test !== undefined && test !== state.test?.id)
      state = await this.#save({ ...state, test: await this.#test(test, facts, silence()) });
    state = await this.#deliver(state, settings);
    if (silence() === undefined && this.#isDue('heartbeat')) await this.#call('heartbeat', settings);
    for (const key of KEYS) if (settings[key] === undefined) delete this.#attempts[key].problem;
  }

  /**
   * Sends the messages in their order, up to the first that is not accepted. One that is refused again and again is dropped, but only
   * once the receiver has accepted a later one, because a wrong URL refuses all of them.
   */
  async #deliver(before: State, settings: Notify): Promise<State> {
    const { log } = this.#deps;
    const maySkip = (): boolean => (this.#attempts.webhook.refused?.times ?? 0) >= MOST_REFUSALS;
    const hasUntried = maySkip() && this.#attempts.webhook.refused?.id !== before.outbox.at(-1)?.id;
    if (!hasUntried && !this.#isDue('webhook')) return before;
    let state = before;
    for (const message of before.outbox) {
      if (await this.#call('webhook', settings, message)) {
        const at = state.outbox.indexOf(message);
        for (const one of state.outbox.slice(0, at))
          log(`gave up reporting ${topicOf(one)}, which the receiver refuses`, 'warn');
        state = await this.#save({ ...state, outbox: state.outbox.slice(at + 1) });
        log(`reported ${topicOf(message)}`, 'info');
      } else if (!maySkip()) break;
    }
    return state;
  }

  async #test(id: string, facts: NotifyFacts, silence: string | undefined): Promise<NotifyTest> {
    const { settings, isCopy } = facts;
    if (isCopy) return { id, ok: false, results: ['this is a staging copy, which sends nothing'] };
    const keys = KEYS.filter((key) => settings[key] !== undefined);
    const called = keys.filter((key) => key === 'webhook' || silence === undefined);
    const message = testMessage(id, senderOf(facts), this.#deps.now());
    const accepted = await Promise.all(
      called.map((key) => this.#call(key, settings, key === 'webhook' ? message : undefined)),
    );
    const results = keys.map((key) =>
      called.includes(key)
        ? (this.#attempts[key].problem ?? `notify.${key}: the call was accepted`)
        : `notify.${key}: not called, because ${silence}`,
    );
    return { id, ok: called.length > 0 && accepted.every(Boolean), results };
  }

  /** A clock that was set back must not postpone the next attempt. */
  #isDue(key: keyof Notify): boolean {
    const left = this.#attempts[key].nextAt - this.#deps.now();
    return left <= 0 || left > RETRY.most;
  }

  /** @returns whether the receiver has accepted the call */
  async #call(key: keyof Notify, settings: Notify, message?: Message): Promise<boolean> {
    const { read, call, mayAct, log, now } = this.#deps;
    const source = settings[key];
    const where = `notify.${key}`;
    const before = this.#attempts[key];
    if (source === undefined) return false;
    try {
      const url = notifyUrl(await read(source, where), where);
      if (!mayAct()) return false;
      await call(url, message);
      this.#attempts[key] = { failures: 0, nextAt: key === 'heartbeat' ? now() + HEARTBEAT_INTERVAL : 0 };
      return true;
    } catch (error) {
      const text = errorText(error);
      const problem = text.startsWith(where) ? text : `${where}: ${text}`;
      if (problem !== before.problem) log(problem, 'warn');
      const failures = before.failures + 1;
      const most = key === 'heartbeat' ? HEARTBEAT_INTERVAL : RETRY.most;
      const nextAt = now() + restartDelay(failures, { ...RETRY, most });
      this.#attempts[key] = { failures, nextAt, problem, ...refusalsAfter(before, error, message) };
      return false;
    }
  }

  /** A suspicion is not stored, because nobody knows what happened while no controller ran. */
  async #load(): Promise<State> {
    const text = await this.#deps.store.load();
    const state = { ...EMPTY, ...storedSchema.safeParse(parseJson(text)).data };
    this.#saved = storedText(state);
    return state;
  }

  async #save(state: State): Promise<State> {
    const text = storedText(state);
    if (text !== this.#saved) await this.#deps.store.save(text);
    this.#state = state;
    this.#saved = text;
    this.#storeProblem = undefined;
    return state;
  }
}

function nextState(before: State, concerns: Concerns, facts: NotifyFacts, now: number): State {
  const { transitions, ...incidents } = nextIncidents(before, concerns, now);
  const messages = [...before.outbox, ...transitions.map((one) => messageOf(one, senderOf(facts), now))];
  const due = messages.filter(({ time }) => now - Date.parse(time) < GIVE_UP_AFTER).slice(-MOST_MESSAGES);
  return { ...before, ...incidents, outbox: facts.settings.webhook === undefined ? [] : due };
}

function refusalsAfter({ refused }: Attempts, error: unknown, message?: Message): Pick<Attempts, 'refused'> {
  return error instanceof MessageRefused
    ? { refused: { times: (refused?.times ?? 0) + 1, id: message?.id } }
    : {};
}

function topicOf({ event, problem }: Message): string {
  return `the ${event === 'end' ? 'end' : 'beginning'} of a problem of ${problem?.part}`;
}

function storedText({ open, ended, outbox, test }: State): string {
  return JSON.stringify({ open, ended, outbox, test });
}

/** A site is not the primary one until its store has said so. */
function isOtherSite({ idle, backup }: AppStatus): boolean {
  return idle !== undefined || (backup?.site?.role ?? 'primary') !== 'primary';
}

function senderOf({ status, place, flags }: NotifyFacts): Sender {
  return { app: status.name, place: status.idle === undefined ? place : `replica site, ${place}`, flags };
}

/** Another installation's heartbeat would hide that the one which serves the users is dead. */
function whyNoHeartbeat({ status, isCopy }: NotifyFacts, isAllWell: boolean): string | undefined {
  if (isCopy || isOtherSite(status)) return 'this is not the primary site';
  const serves =
    status.router.state === 'ready' &&
    status.services.every(({ ready, wanted }) => ready > 0 || wanted === 0);
  return isAllWell && serves ? undefined : 'not all is well. See: holdfast status';
}
