/** The controller's client for the handoff protocol, which docs/internals/session-handoff-protocol.md describes. */
import { Agent } from 'node:http';
import * as z from 'zod';
import { errorCode, OperationError, parseJson } from '@holdfast/base';
import {
  isAboutEpoch,
  sendMessage,
  type Member,
  type ProtocolResponse,
  type TableEncodings,
} from '@holdfast/sessions/protocol';
import { PollConnection } from './poll-connection.ts';

/**
 * This equals the time after which an instance counts as unresponsive, so that a late response is not cut off before
 * then.
 */
const STATE_TIMEOUT_MS = 3_000;
const TABLE_TIMEOUT_MS = 1_000;
/** This covers two waits of 5 s at the owner, plus the transfer. */
const HANDOFF_TIMEOUT_MS = 15_000;

/** Instances in other languages may choose their body parser by the type that every release has sent. */
const BODY_TYPE = { 'content-type': 'text/plain;charset=UTF-8' };

/** An idle connection is closed before the 5 s after which many servers close it. */
const agent = new Agent({ keepAlive: true, timeout: 4_000 });

const stateResponse = z.object({
  instance: z.string(),
  incarnation: z.string().min(1),
  /** Whether it has been told to stop. */
  leaving: z.boolean().optional(),
  /** Whether it has had no user request for a while. */
  idle: z.boolean().optional().catch(undefined),
  /** The version of its sessions' format. */
  formatVersion: z.int().optional().catch(undefined),
  epoch: z.int(),
  frozenFor: z.int(),
  lacking: z.array(z.int()),
  incomplete: z.int(),
  alone: z.int(),
  sessions: z.int(),
  pending: z.int(),
  unreadable: z.int().default(0),
});

/** The state that an instance reports. The last three fields count sessions, and the other counts are of slots. */
export type ParticipantState = z.infer<typeof stateResponse>;

const shownTable = z.object({ epoch: z.int() });
const handoffResponse = z.object({ slots: z.array(z.int()) });

export interface HandoffRequest {
  readonly epoch: number;
  readonly slots: readonly number[];
  readonly to: Pick<Member, 'incarnation' | 'url'>;
  readonly as: 'owner' | 'second';
}

/** Returns a function that polls an instance, and throws when the request fails or the response is invalid. */
export function statePoller(url: string, token: string): () => Promise<ParticipantState> {
  let connection: PollConnection | undefined;
  return async () => {
    connection ??= new PollConnection(`${url}/state`, `Bearer ${token}`, STATE_TIMEOUT_MS);
    const text = await connection.get();
    return stateResponse.parse(
      text === undefined ? await getJson(`${url}/state`, token, STATE_TIMEOUT_MS) : JSON.parse(text),
    );
  };
}

/**
 * Returns the epoch of the table that an instance actually holds.
 * @throws OperationError when it has none
 */
export async function fetchTableEpoch(url: string, token: string): Promise<number> {
  return shownTable.parse(await getJson(`${url}/table`, token, TABLE_TIMEOUT_MS)).epoch;
}

/**
 * Sends the delta, or the full table if the instance needs it.
 * @throws OperationError when the table is not accepted
 */
export async function sendTable(url: string, token: string, table: TableEncodings): Promise<void> {
  const tell = (body: string): Promise<ProtocolResponse> =>
    send({ url: `${url}/table`, token, method: 'PUT', body, timeoutMs: TABLE_TIMEOUT_MS });
  const { changes } = table;
  const answer = changes === undefined ? undefined : await tell(changes);
  if (answer?.status === 200) return;
  const last = answer === undefined || !isAboutEpoch(answer.status) ? await tell(table.whole) : answer;
  if (last.status !== 200) throw new OperationError(`PUT ${url}/table answers ${last.status}: ${last.text}`);
}

/**
 * Returns the slots that the owner confirms the target has received.
 * @throws OperationError
 */
export async function requestHandoff(url: string, token: string, order: HandoffRequest): Promise<number[]> {
  const body = JSON.stringify(order);
  const timeoutMs = HANDOFF_TIMEOUT_MS;
  return handoffResponse.parse(
    await requestJson({ url: `${url}/hand-over`, token, method: 'POST', body, timeoutMs }),
  ).slots;
}

/** Returns whether a request failed because the connection was refused. */
export function isConnectionRefused(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return errorCode(error) === 'ECONNREFUSED' || isConnectionRefused(error.cause);
}

interface ProtocolRequest {
  readonly url: string;
  readonly token: string;
  readonly method: 'GET' | 'PUT' | 'POST';
  readonly body?: string;
  readonly timeoutMs: number;
}

function getJson(url: string, token: string, timeoutMs: number): Promise<unknown> {
  return requestJson({ url, token, method: 'GET', timeoutMs });
}

async function requestJson(question: ProtocolRequest): Promise<unknown> {
  const { status, text } = await send(question);
  const { method, url } = question;
  if (status !== 200) throw new OperationError(`${method} ${url} answers ${status}: ${text.slice(0, 200)}`);
  const value = parseJson(text);
  if (value === undefined) throw new OperationError(`${method} ${url} does not answer with JSON`);
  return value;
}

async function send({ url, token, method, body, timeoutMs }: ProtocolRequest): Promise<ProtocolResponse> {
  const headers = { authorization: `Bearer ${token}`, ...(body === undefined ? {} : BODY_TYPE) };
  try {
    return await sendMessage(agent, { url, method, headers, body, timeoutMs });
  } catch (cause) {
    throw new OperationError(`${method} ${url}: no answer`, { cause });
  }
}
