/** What a controller asks of the instances of a service that hands sessions over, as docs/session-handoff.md has it. */
import { z } from 'zod';
import { errorCode, OperationError } from '../../base/errors.ts';
import type { Member } from '../../protocol/told-table.ts';
import { isAboutEpoch, type ToldTexts } from '../../protocol/told-texts.ts';

/** As long as it takes to be called silent: an answer that is only late has to be heard before that. */
const STATE_TIMEOUT_MS = 3_000;
const TABLE_TIMEOUT_MS = 1_000;
/** Two waits of 5 s at the owner, and the sending. */
const HAND_OVER_TIMEOUT_MS = 15_000;

const stateAnswer = z.object({
  instance: z.string(),
  incarnation: z.string().min(1),
  /** It was told to end. */
  leaving: z.boolean().optional(),
  epoch: z.int(),
  frozenFor: z.int(),
  lacking: z.array(z.int()),
  incomplete: z.int(),
  alone: z.int(),
  sessions: z.int(),
  pending: z.int(),
  unreadable: z.int().default(0),
});

/** What an instance tells of itself; counts are of slots, and of sessions for the last three. */
export type ParticipantAnswer = z.infer<typeof stateAnswer>;

const shownTable = z.object({ epoch: z.int() });
const handOverAnswer = z.object({ slots: z.array(z.int()) });

export interface HandOverOrder {
  readonly epoch: number;
  readonly slots: readonly number[];
  readonly to: Pick<Member, 'incarnation' | 'url'>;
  readonly as: 'owner' | 'second';
}

/** @throws OperationError when there is no answer, or not the right one */
export async function askState(url: string, token: string): Promise<ParticipantAnswer> {
  const answer = await ask({ url: `${url}/state`, token, method: 'GET', timeoutMs: STATE_TIMEOUT_MS });
  return stateAnswer.parse(answer);
}

/** The epoch of the table that an instance can show. @throws OperationError when it shows none */
export async function askTableEpoch(url: string, token: string): Promise<number> {
  const answer = await ask({ url: `${url}/table`, token, method: 'GET', timeoutMs: TABLE_TIMEOUT_MS });
  return shownTable.parse(answer).epoch;
}

/** Tells what has changed, and the whole table to whoever needs it. @throws OperationError when it was not taken */
export async function tellTable(url: string, token: string, table: ToldTexts): Promise<void> {
  const tell = (body: string): Promise<Answer> =>
    send({ url: `${url}/table`, token, method: 'PUT', body, timeoutMs: TABLE_TIMEOUT_MS });
  const { changes } = table;
  const answer = changes === undefined ? undefined : await tell(changes);
  if (answer?.status === 200) return;
  const last = answer === undefined || !isAboutEpoch(answer.status) ? await tell(table.whole) : answer;
  if (last.status !== 200) throw new OperationError(`PUT ${url}/table answers ${last.status}: ${last.text}`);
}

/** The slots of which the owner knows that the other has them. @throws OperationError */
export async function askHandOver(url: string, token: string, order: HandOverOrder): Promise<number[]> {
  const body = JSON.stringify(order);
  const timeoutMs = HAND_OVER_TIMEOUT_MS;
  return handOverAnswer.parse(await ask({ url: `${url}/hand-over`, token, method: 'POST', body, timeoutMs }))
    .slots;
}

/** Whether nobody listened where an instance was asked. @param error of a question */
export function isRefusal(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return errorCode(error) === 'ECONNREFUSED' || isRefusal(error.cause);
}

interface Question {
  readonly url: string;
  readonly token: string;
  readonly method: 'GET' | 'PUT' | 'POST';
  readonly body?: string;
  readonly timeoutMs: number;
}

interface Answer {
  readonly status: number;
  readonly text: string;
}

async function ask(question: Question): Promise<unknown> {
  const { status, text } = await send(question);
  const { method, url } = question;
  if (status !== 200) throw new OperationError(`${method} ${url} answers ${status}: ${text.slice(0, 200)}`);
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new OperationError(`${method} ${url} does not answer with JSON`, { cause });
  }
}

async function send({ url, token, method, body, timeoutMs }: Question): Promise<Answer> {
  const headers = { authorization: `Bearer ${token}` };
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    const answer = await fetch(url, { method, headers, signal, ...(body === undefined ? {} : { body }) });
    return { status: answer.status, text: await answer.text() };
  } catch (cause) {
    throw new OperationError(`${method} ${url}: no answer`, { cause });
  }
}
