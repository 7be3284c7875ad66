/** The client for the controller's HTTP API on its Unix socket. */
import { text as readText } from 'node:stream/consumers';
import { defined } from '../../base/defined.ts';
import { errorCode, OperationError, UserError } from '../../base/errors.ts';
import { sendRequest } from '../../base/http-request.ts';
import type { Build } from '../../base/own-build.ts';
import type { AppStatus, MachineControl } from '../../controller/control.ts';

/** No controller listens on the socket. */
export class NotRunning extends Error {
  override readonly name = 'NotRunning';
}

/** The controller exited while a request was in flight. */
export class ControllerLost extends OperationError {
  constructor(options?: ErrorOptions) {
    super(
      'the controller has exited, and its processes may still be running (holdfast up adopts them, holdfast down stops them)',
      options,
    );
  }
}

/** For `.catch` once the controller has responded before: a refused connection then means that it has exited. */
export function requireStillRunning(error: unknown): never {
  throw error instanceof NotRunning ? new ControllerLost({ cause: error }) : error;
}

/** For `.catch` where the controller may be replaced at any moment. Returns undefined while there is none. */
export function unlessGone(error: unknown): undefined {
  if (error instanceof NotRunning || error instanceof ControllerLost) return undefined;
  throw error;
}

/** The timeouts of reads and of changes, in ms. Stopping the application is the slowest change. */
const QUESTION_TIMEOUT = 10_000;
const CHANGE_TIMEOUT = 120_000;
const PACE = 80;

/** Returns a client for the socket at `path`. Its methods throw NotRunning, UserError or OperationError. */
export function controlClient(path: string): MachineControl {
  // Every release responds with these types, or with fewer of their optional fields.
  const get = async <T>(target: string): Promise<T> =>
    (await call(path, { method: 'GET', path: target })) as T;
  const post = async <T = AppStatus | null>(target: string, body: object = {}): Promise<T> =>
    (await call(path, { method: 'POST', path: target, body })) as T;
  return {
    pace: PACE,
    status: async (detail = 'brief') =>
      (await get<AppStatus | null>(detail === 'full' ? '/status?full' : '/status')) ?? undefined,
    explain({ key, service, changes }) {
      const query = new URLSearchParams({ key, ...defined({ service }) });
      for (const change of changes) query.append('if', change);
      return get(`/explain?${query.toString()}`);
    },
    scale: async (counts) => (await post('/scale', { counts })) ?? undefined,
    restart: async (service, isRelease) => (await post('/restart', { service, isRelease })) ?? undefined,
    steerRollouts: (requests) => post('/rollouts', requests),
    migrate: async () => (await post('/migrate')) ?? undefined,
    apply: async (shell) => (await post('/apply', { shell })) ?? undefined,
    preview: (shell) => post('/preview', { shell }),
    history: () => get('/history'),
    runJob: (name) => post('/run-job', { name }),
    metrics: () => get('/metrics'),
    serveMetrics: () => post('/serve-metrics'),
    end: async () => void (await post('/end')),
  };
}

/**
 * Returns the controller's build, or undefined for a controller before 0.3.0, which lacks the route.
 * @param timeout in ms
 */
export async function controllerBuild(path: string, timeout = QUESTION_TIMEOUT): Promise<Build | undefined> {
  const response = await exchange(path, { method: 'GET', path: '/version', timeout });
  return response.status === 404 ? undefined : (resultOf(response) as Build);
}

async function call(socketPath: string, sent: Exchange): Promise<unknown> {
  return resultOf(await exchange(socketPath, sent));
}

function resultOf({ status, text }: { status: number; text: string }): unknown {
  if (status === 404)
    throw new UserError('the running controller does not know this command; see: holdfast doctor');
  const answer: unknown = JSON.parse(text);
  if (status < 400) return answer;
  const { error, kind } = answer as { error?: string; kind?: string };
  const message = error ?? `the controller responded with ${status}`;
  throw kind === 'user' ? new UserError(message) : new OperationError(message);
}

interface Exchange {
  readonly method: string;
  readonly path: string;
  readonly body?: unknown;
  readonly timeout?: number;
}

async function exchange(
  socketPath: string,
  { method, path, body, timeout = method === 'GET' ? QUESTION_TIMEOUT : CHANGE_TIMEOUT }: Exchange,
): Promise<{ status: number; text: string }> {
  const content =
    body === undefined ? {} : { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const timeoutMessage = `no response within ${timeout / 1000} s`;
  // Connections are not reused, because the controller may close an idle one or be replaced between requests.
  return sendRequest({ socketPath, method, path, timeout, timeoutMessage, agent: false, ...content })
    .then(async (response) => ({ status: response.statusCode ?? 0, text: await readText(response) }))
    .catch((error: Error) => Promise.reject(describe(error)));
}

function describe(error: Error): Error {
  const code = errorCode(error);
  if (code === 'ENOENT' || code === 'ECONNREFUSED' || code === 'ENOTDIR')
    return new NotRunning('not running');
  if (code === 'ECONNRESET' || code === 'EPIPE') return new ControllerLost({ cause: error });
  return new OperationError(`the controller could not be reached: ${error.message}`, { cause: error });
}
