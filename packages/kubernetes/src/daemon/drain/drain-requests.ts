/**
 * Queries every router that DNS lists about one instance. It imports very little, because its memory is paid for in
 * every pod.
 */
import { lookup } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { errorCode } from '@holdfast/base';
import { sendRequest, type HttpRequest } from '@holdfast/base/network';
import { readDrainState, readSlots, type RouterDrainState } from './drain-verdict.ts';
import type { DrainSettings } from '../../platform/objects/drain-settings.ts';

/** These duplicate `PORTS.state` and `TOKEN_HEADER`, because importing them would load more modules. */
const STATE_PORT = 8081;
const TOKEN_HEADER = 'x-holdfast-token';
const REQUEST_TIMEOUT_MS = 3_000;

/** Each router's response, by address. Undefined means that there was none for any reason, and the caller retries. */
export type RouterResponses<T> = ReadonlyMap<string, T | undefined>;

/**
 * Asks each router whether the instance has users and can get new ones.
 * @throws on a DNS failure or an unreadable token file
 */
export async function fetchRouterStates(
  settings: DrainSettings,
  signal: AbortSignal,
): Promise<RouterResponses<RouterDrainState>> {
  const question = { method: 'GET', path: pathOf(settings), signal } as const;
  return requestEach(settings, question, (reply) => readDrainState(bodyOf(reply)));
}

/**
 * Asks each router to release the instance's users. A refused connection counts as success, because that router is not
 * running and will learn of the release from its peers.
 * @throws on a DNS failure or an unreadable token file
 */
export async function requestRelease(
  settings: DrainSettings,
  signal: AbortSignal,
): Promise<RouterResponses<true>> {
  const question = { method: 'POST', path: `${pathOf(settings)}/release`, signal } as const;
  return requestEach(settings, question, (reply) => (reply === undefined ? undefined : true));
}

/**
 * Returns the number of slots that the instance says it owns or backs up. It is 0 if nothing listens any more, and
 * undefined without a valid response.
 * @throws on an unreadable token file
 */
export async function fetchSlotCount(
  { sessions }: DrainSettings,
  signal: AbortSignal,
): Promise<number | undefined> {
  if (sessions === undefined) return 0;
  const token = (await readFile(sessions.tokenFile, 'utf8')).trim();
  const limit = AbortSignal.any([signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)]);
  const headers = { authorization: `Bearer ${token}` };
  const place = { host: '127.0.0.1', port: sessions.port, path: '/state' };
  const asked = await send({ ...place, headers, agent: false, signal: limit });
  return asked === 'refused' ? 0 : readSlots(bodyOf(asked));
}

function pathOf({ service, instance }: DrainSettings): string {
  return `/instances/${encodeURIComponent(service)}/${encodeURIComponent(instance)}`;
}

interface RouterRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly signal: AbortSignal;
}

/** A failed DNS lookup throws, because it does not mean that there are no routers. */
async function requestEach<T>(
  { routers, tokenFile }: DrainSettings,
  { signal, ...question }: RouterRequest,
  read: (reply: Reply) => T | undefined,
): Promise<RouterResponses<T>> {
  const addresses = await resolve(routers);
  const token = (await readFile(tokenFile, 'utf8')).trim();
  const asked = addresses.map(async (host) => {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)]);
    const headers = { [TOKEN_HEADER]: token };
    const reply = await send({ ...question, host, port: STATE_PORT, headers, agent: false, signal: limit });
    return [host, read(reply)] as const;
  });
  return new Map(await Promise.all(asked));
}

async function resolve(name: string): Promise<string[]> {
  try {
    return [...new Set((await lookup(name, { all: true })).map(({ address }) => address))];
  } catch (error) {
    if (errorCode(error) === 'ENOTFOUND') return [];
    throw error;
  }
}

/** A successful response, `refused` if nothing listens, or undefined for any other outcome. */
type Reply = { readonly body: string } | 'refused' | undefined;

const bodyOf = (reply: Reply): string => (typeof reply === 'object' ? reply.body : '');

function send(request: HttpRequest): Promise<Reply> {
  return sendRequest(request)
    .then(async (response) => {
      const body = await text(response);
      return response.statusCode === 200 ? { body } : undefined;
    })
    .catch((error: unknown) => (errorCode(error) === 'ECONNREFUSED' ? 'refused' : undefined));
}
