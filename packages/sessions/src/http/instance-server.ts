/** The handoff API for the controller and other instances. It has its own port, which the router never exposes. */
import { createHash, timingSafeEqual } from 'node:crypto';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { OperationError } from '@holdfast/base';
import { slotOf } from '../protocol/slot.ts';
import { jsonLines, parse, readText, BodyTooLargeError } from './body.ts';
import type { CarriedSession, ReplicationResponse, SessionImport } from '../messages.ts';
import { now, type SlotHandoffRequest, type SessionInstance } from '../instance.ts';
import { readCopy, readImport } from './wire.ts';

/** With Node's default of 5 s, a connection sometimes closes just as a busy peer or the controller reuses it. */
const KEEP_ALIVE_MS = 120_000;

export interface InstanceServerOptions {
  readonly instance: SessionInstance;
  readonly token: string;
  readonly formatVersion: number;
  /** Returns whether no user has made a request for a while. */
  readonly isIdle: () => boolean;
  /**
   * Converts a session to this instance's format.
   * @throws OperationError if that fails
   */
  readonly upgrade: (session: CarriedSession) => CarriedSession;
}

interface Answer {
  readonly status: number;
  /** A string is sent as it is, because it is already JSON. */
  readonly body: unknown;
}

/** The HTTP status for each outcome of receiving a table. */
const TABLE_STATUS = { taken: 200, older: 409, unknown: 412 } as const;

type Route = (request: IncomingMessage) => Promise<Answer>;

export function createInstanceServer(options: InstanceServerOptions): Server {
  const isAllowed = tokenCheck(options.token);
  const routes = routesOf(options);
  const server = createServer((request, response) => {
    const route = routes.get(`${request.method} ${request.url}`);
    if (!isAllowed(request)) respond(response, { status: 401, body: { error: 'a token is needed' } });
    else if (route === undefined)
      respond(response, { status: 404, body: { error: 'there is no such path' } });
    else {
      void route(request)
        .catch(failed)
        .then((answer) => respond(response, answer));
    }
  });
  server.keepAliveTimeout = KEEP_ALIVE_MS;
  return server;
}

/** Compares digests, so that the timing reveals nothing about the token. */
export function tokenCheck(token: string): (request: IncomingMessage) => boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  const expected = digest(`Bearer ${token}`);
  return ({ headers }) => timingSafeEqual(digest(headers.authorization ?? ''), expected);
}

function routesOf({ instance, formatVersion, upgrade, isIdle }: InstanceServerOptions): Map<string, Route> {
  const { keeper } = instance;
  const importRoute =
    (store: (sessions: SessionImport) => boolean): Route =>
    async (request) => {
      const { to, body } = await readImport(jsonLines(request));
      if (to !== instance.incarnation) return gone(to);
      const sessions = body.sessions.map(upgrade);
      return store({ ...body, sessions })
        ? { status: 200, body: { sessions: sessions.length, preCopy: body.preCopy } }
        : stale(keeper.epoch);
    };
  return new Map<string, Route>([
    [
      'PUT /table',
      async (request) => {
        const status = TABLE_STATUS[instance.take(parse(await readText(request)))];
        return { status, body: { epoch: keeper.epoch } };
      },
    ],
    [
      'GET /table',
      () => {
        const { encodings } = instance;
        return Promise.resolve(
          encodings === undefined
            ? { status: 404, body: { error: 'there is no table yet' } }
            : { status: 200, body: encodings.whole },
        );
      },
    ],
    [
      'GET /state',
      () => {
        const { incarnation, id, isLeaving: leaving } = instance;
        const unreadable = keeper.countNewer(formatVersion);
        return Promise.resolve({
          status: 200,
          body: {
            instance: id,
            incarnation,
            leaving,
            ...keeper.state(),
            formatVersion,
            unreadable,
            idle: isIdle(),
          },
        });
      },
    ],
    [
      'POST /copy',
      async (request) => {
        const { to, body } = await readCopy(jsonLines(request));
        if (to !== instance.incarnation) return gone(to);
        const answer = keeper.takeCopy(body, now());
        return answer === undefined ? stale(keeper.epoch) : { status: 200, body: copyAnswer(answer) };
      },
    ],
    [
      'POST /find',
      async (request) => {
        const { key } = (parse(await readText(request)) ?? {}) as Record<string, unknown>;
        if (typeof key !== 'string') throw new OperationError('key is needed');
        const slot = slotOf(key);
        if (keeper.access(slot, now()) !== 'open') return stale(keeper.epoch);
        return { status: 200, body: { found: keeper.formatOf(slot, key) !== undefined } };
      },
    ],
    ['POST /pre-copy', importRoute((sessions) => keeper.takePreCopy(sessions, now()))],
    ['POST /import', importRoute((sessions) => keeper.import(sessions, now()))],
    [
      'POST /hand-over',
      async (request) => {
        const given = await instance.handOff(readHandoffRequest(parse(await readText(request))));
        return given === undefined ? stale(keeper.epoch) : { status: 200, body: given };
      },
    ],
  ]);
}

function copyAnswer({ epoch, refused }: ReplicationResponse): object {
  return { epoch, refused: Object.fromEntries(refused) };
}

/** The response when this instance already knows something newer. */
function stale(epoch: number): Answer {
  return { status: 409, body: { epoch } };
}

function gone(incarnation: string): Answer {
  return { status: 410, body: { error: `${incarnation} is not here any more` } };
}

function readHandoffRequest(value: unknown): SlotHandoffRequest {
  const { epoch, slots, to, as = 'owner' } = (value ?? {}) as Record<string, unknown>;
  const { incarnation, url } = (to ?? {}) as Record<string, unknown>;
  const isComplete =
    Number.isSafeInteger(epoch) && typeof incarnation === 'string' && typeof url === 'string';
  if (!isComplete || !Array.isArray(slots) || !slots.every(Number.isSafeInteger) || !isRole(as)) {
    throw new OperationError('epoch, slots, to.incarnation and to.url are needed; as is owner or second');
  }
  return { epoch: Number(epoch), slots: slots as number[], to: { incarnation, url }, as };
}

function isRole(value: unknown): value is 'owner' | 'second' {
  return value === 'owner' || value === 'second';
}

function failed(error: unknown): Answer {
  const message = error instanceof Error ? error.message : String(error);
  if (error instanceof BodyTooLargeError) return { status: 413, body: { error: message } };
  return { status: error instanceof OperationError ? 400 : 500, body: { error: message } };
}

function respond(response: ServerResponse, { status, body }: Answer): void {
  response
    .writeHead(status, { 'content-type': 'application/json' })
    .end(typeof body === 'string' ? body : JSON.stringify(body));
}
