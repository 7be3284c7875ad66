/** The harness for protocol checks. It acts as the controller for the checked instance and its peer. */
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { OperationError, parseJson, pollUntil } from '@holdfast/base';
import { SLOTS, slotOf } from '../protocol/slot.ts';
import { encodeHandoffTable } from '../protocol/table-form.ts';
import { NOBODY, type Member, type HandoffTable, type SlotAssignment } from '../protocol/handoff-table.ts';
import type { CheckPeer } from './check-peer.ts';

/**
 * The timeout for a response or an expected event, in ms. It is generous, so that a busy machine does not fail a check.
 */
const ANSWER_TIMEOUT = 60_000;
const POLL = 20;

/** The instance violates a rule. */
export class RuleBroken extends OperationError {}

const stateSchema = z.object({
  instance: z.string().min(1),
  incarnation: z.string().min(1),
  leaving: z.boolean().default(false),
  epoch: z.int(),
  owned: z.int(),
  second: z.int(),
  frozen: z.array(z.int()),
  frozenFor: z.int(),
  lacking: z.array(z.int()),
  incomplete: z.int(),
  alone: z.int(),
  sessions: z.int(),
  pending: z.int(),
  formatVersion: z.int().min(1),
  unreadable: z.int(),
});

export type InstanceState = z.infer<typeof stateSchema>;

export interface CheckResponse {
  readonly status: number;
  readonly text: string;
  readonly retryAfter: string | null;
}

export interface CheckedInstance {
  /** The URL of its handoff API. */
  readonly url: string;
  readonly token: string;
  /** The JSON of a session value that the service accepts. */
  readonly value: string;
  /** How to send user requests. Without this, some rules are skipped. */
  readonly users?: UserRequests;
}

export interface UserRequests {
  readonly url: string;
  write(user: string): Promise<CheckResponse>;
}

/** The members of every slot in a table. */
export interface SlotMembers {
  readonly owner?: Member | undefined;
  readonly second?: Member | undefined;
  /** The instances that are known to have exited. */
  readonly gone?: readonly Member[];
}

export class CheckHarness {
  readonly checked: CheckedInstance;
  readonly other: CheckPeer;
  /** The checked instance, as tables name it. */
  readonly self: Member;
  epoch = 0;
  #row: SlotAssignment = { owner: undefined, second: undefined, term: 0, ownerSince: 0, secondSince: 0 };
  readonly #formatVersion: number;
  #users = 0;

  constructor(checked: CheckedInstance, other: CheckPeer, state: InstanceState) {
    const { instance: id, incarnation, formatVersion } = state;
    this.#formatVersion = formatVersion;
    this.checked = checked;
    this.other = other;
    this.self = { id, incarnation, url: checked.url, http: checked.users?.url ?? checked.url };
  }

  /** Returns a user that no earlier rule has used. */
  newUser(): { key: string; slot: number } {
    const key = `check-${(this.#users += 1)}`;
    return { key, slot: slotOf(key) };
  }

  /** Sends the next table, which the instance must accept. */
  async publish(seats: SlotMembers): Promise<void> {
    const answer = await this.ask('PUT', '/table', this.next(seats));
    expect(answer, 200, { epoch: this.epoch });
  }

  /** Builds the next table, and gives it only to the peer. */
  next({ owner, second, gone = [] }: SlotMembers): string {
    this.epoch += 1;
    const before = this.#row;
    const since = (member: Member | undefined): number => {
      if (member === undefined) return 0;
      if (member === before.owner) return before.ownerSince;
      return member === before.second ? before.secondSince : this.epoch;
    };
    if (owner !== before.owner || second !== before.second)
      this.#row = { owner, second, term: this.epoch, ownerSince: since(owner), secondSince: since(second) };
    const text = JSON.stringify(encodeHandoffTable(this.#table(gone)));
    this.other.table = { epoch: this.epoch, text };
    return text;
  }

  /** Resets the instance, imports sessions for these users, and makes it the owner of every slot. */
  async own(keys: readonly string[], second?: Member): Promise<void> {
    await this.publish({});
    this.other.forgetCopies();
    expect(await this.import(keys), 200, { sessions: keys.length });
    await this.publish({ owner: this.self, second });
  }

  /** Reads a session by starting a handoff and cancelling it. Returns undefined if there is no such session. */
  async given(key: string): Promise<unknown> {
    const slot = slotOf(key);
    this.other.imported.delete(key);
    expect(await this.handOff(slot), 200, { epoch: this.epoch + 1, slots: [slot] });
    await this.publish({ owner: this.self });
    const text = this.other.imported.get(key)?.text;
    return text === undefined ? undefined : (JSON.parse(text) as unknown);
  }

  async state(): Promise<InstanceState> {
    return readState(await this.ask('GET', '/state'));
  }

  ask(method: string, path: string, body?: string): Promise<CheckResponse> {
    return ask(this.checked, method, path, body);
  }

  /** Requests the handoff of a slot to the peer, by default for the next table. */
  handOff(slot: number, as: 'owner' | 'second' = 'owner', epoch = this.epoch + 1): Promise<CheckResponse> {
    const { incarnation, url } = this.other.member;
    return this.ask(
      'POST',
      '/hand-over',
      JSON.stringify({ epoch, slots: [slot], to: { incarnation, url }, as }),
    );
  }

  /** Sends an import as the peer would, by default for the next table. */
  import(
    keys: readonly string[],
    about: { epoch?: number; to?: string; said?: number } = {},
  ): Promise<CheckResponse> {
    const { epoch = this.epoch + 1, to = this.self.incarnation, said = keys.length } = about;
    const slots = [...new Set(keys.map(slotOf))];
    const head = { from: this.other.member.incarnation, to, epoch, slots };
    return this.ask(
      'POST',
      '/import',
      lines(head, ...keys.map((key) => this.session(key)), { end: true, sessions: said }),
    );
  }

  /** Sends a copy as the peer would if it owned the slots. */
  copy(
    head: { sequence: number; to?: string; from?: string },
    ...entries: readonly object[]
  ): Promise<CheckResponse> {
    const { incarnation: from } = this.other.member;
    const first = { from, to: this.self.incarnation, epoch: this.epoch, ...head };
    return this.ask('POST', '/copy', lines(first, ...entries));
  }

  session(key: string): object {
    const value: unknown = JSON.parse(this.checked.value);
    return { slot: slotOf(key), key, formatVersion: this.#formatVersion, unused: 0, value };
  }

  #table(gone: readonly Member[]): HandoffTable {
    const { owner, second, term, ownerSince, secondSince } = this.#row;
    const members = [owner?.id === this.self.id ? owner : this.self, this.other.member];
    const place = (member: Member | undefined): number =>
      member === undefined ? NOBODY : members.indexOf(member);
    const service = 'check';
    const epoch = this.epoch;
    return {
      service,
      epoch,
      members,
      gone: new Set(gone.map(({ incarnation }) => incarnation)),
      owners: new Uint16Array(SLOTS).fill(place(owner)),
      seconds: new Uint16Array(SLOTS).fill(place(second)),
      terms: new Uint32Array(SLOTS).fill(term),
      ownerSince: new Uint32Array(SLOTS).fill(ownerSince),
      secondSince: new Uint32Array(SLOTS).fill(secondSince),
    };
  }
}

export async function ask(
  { url, token }: Pick<CheckedInstance, 'url' | 'token'>,
  method: string,
  path: string,
  body?: string,
): Promise<CheckResponse> {
  const headers = { authorization: `Bearer ${token}` };
  return answerOf(`${url}${path}`, { method, headers, ...(body === undefined ? {} : { body }) });
}

export async function answerOf(url: string, init: RequestInit): Promise<CheckResponse> {
  const response = await fetch(url, {
    ...init,
    redirect: 'manual',
    signal: AbortSignal.timeout(ANSWER_TIMEOUT),
  });
  const { status, headers } = response;
  return { status, text: await response.text(), retryAfter: headers.get('retry-after') };
}

/** @throws RuleBroken naming each invalid field */
export function readState(answer: CheckResponse): InstanceState {
  expect(answer, 200);
  const found = stateSchema.safeParse(parsed(answer.text));
  if (found.success) return found.data;
  const problems = found.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`);
  throw new RuleBroken(`GET /state: ${problems.join('; ')}`);
}

/** @throws RuleBroken unless the response has this status, and these fields in its body */
export function expect(
  answer: CheckResponse,
  status: number,
  fields: Readonly<Record<string, unknown>> = {},
): void {
  if (answer.status !== status)
    throw new RuleBroken(`${status} expected, ${answer.status} found: ${shown(answer.text)}`);
  const body = parsed(answer.text) as Readonly<Record<string, unknown>> | undefined;
  for (const [name, value] of Object.entries(fields)) expectSame(name, value, body?.[name]);
}

export function expectSame(what: string, expected: unknown, found: unknown): void {
  if (isDeepStrictEqual(expected, found)) return;
  const text = (value: unknown): string => shown(JSON.stringify(value) ?? 'nothing');
  throw new RuleBroken(`${what}: ${text(expected)} expected, ${text(found)} found`);
}

/** @throws RuleBroken if the condition does not become true in time */
export async function until(what: string, isSo: () => Promise<boolean> | boolean): Promise<void> {
  if (await pollUntil(isSo, { interval: POLL, timeout: ANSWER_TIMEOUT })) return;
  throw new RuleBroken(`not within ${ANSWER_TIMEOUT / 1000} s: ${what}`);
}

export function lines(...values: readonly object[]): string {
  return `${values.map((value) => JSON.stringify(value)).join('\n')}\n`;
}

function shown(text: string): string {
  return text.length > 200 ? `${text.slice(0, 200)}...` : text;
}

function parsed(text: string): unknown {
  const value = parseJson(text);
  if (value === undefined) throw new RuleBroken(`JSON expected, ${shown(text)} found`);
  return value;
}
