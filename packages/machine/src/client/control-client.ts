/** The client for the controller's API on its Unix socket. */
import { json } from 'node:stream/consumers';
import { errorCode, OperationError, UserError } from '@holdfast/base';
import { client, only, OtherRelease, overHttp, type Transport } from '@holdfast/base/calls';
import { patientLimit, type Sighting } from '@holdfast/base/liveness';
import { sendRequest } from '@holdfast/base/network';
import type { Build } from '@holdfast/base/processes';
import type { AppStatus, MachineControl } from '@holdfast/engine/status';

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

/** The controller has taken a request, but has not responded in time. */
export class ControllerSilent extends OperationError {}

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
const NO_RESPONSE = 'no response';

const READS = ['explain', 'history', 'metrics'] as const;
const CHANGES = [
  'scale',
  'restart',
  'steerRollouts',
  'setMaintenance',
  'testNotify',
  'migrate',
  'apply',
  'preview',
  'runJob',
  'serveMetrics',
  'end',
] as const;

type Look = () => Sighting | Promise<Sighting>;

/**
 * Returns a client for the socket at `path`. Its methods throw NotRunning, UserError or OperationError.
 * @param look asks the kernel about the controller. With it, a timeout leaves out the time in which the machine holds that up.
 */
export function controlClient(path: string, look?: Look): MachineControl {
  return {
    pace: PACE,
    status: async (detail) =>
      (await read<AppStatus | null>(
        path,
        detail === 'full' ? '/status?full' : '/status',
        QUESTION_TIMEOUT,
        look,
      )) ?? undefined,
    ...only(client<MachineControl>(transport(path, QUESTION_TIMEOUT, look)), READS),
    ...only(client<MachineControl>(transport(path, CHANGE_TIMEOUT, look)), CHANGES),
  };
}

/**
 * Returns the controller's build, or undefined for a controller that is too old to report it.
 * @param timeout in ms
 */
export function controllerBuild(path: string, timeout?: number): Promise<Build | undefined> {
  return read<Build>(path, '/version', timeout).catch((error: unknown) => {
    if (error instanceof UserError) return undefined;
    throw error;
  });
}

/** Settles once the controller has run a reconciliation, or has failed the request in any way. */
export async function probeController(socketPath: string, signal: AbortSignal): Promise<void> {
  (await sendRequest({ socketPath, path: '/live', agent: false, signal })).resume();
}

/** Every release responds with these types, or with fewer of their optional fields. */
async function read<Value>(
  socketPath: string,
  path: string,
  timeout = QUESTION_TIMEOUT,
  look?: Look,
): Promise<Value> {
  const get = transport(socketPath, timeout, look, { method: 'GET', path });
  return (await json(get('', new AbortController().signal))) as Value;
}

function transport(socketPath: string, timeout: number, look: Look | undefined, request = {}): Transport {
  const timeoutMessage = `${NO_RESPONSE} within ${timeout / 1000} s`;
  // Connections are not reused, because the controller may close an idle one or be replaced between requests.
  const options = { socketPath, agent: false, explain: describe, ...request };
  if (look === undefined) return overHttp({ ...options, timeout, timeoutMessage });
  return async function* (body, signal) {
    using limit = patientLimit(timeout, look);
    try {
      yield* overHttp(options)(body, AbortSignal.any([signal, limit.signal]));
    } catch (error) {
      throw limit.signal.aborted ? describe(new Error(timeoutMessage)) : error;
    }
  };
}

function describe(error: Error): Error {
  if (error instanceof OtherRelease)
    return new UserError(
      'the running controller is from another release; replace it first: holdfast up --detach',
    );
  if (error instanceof OperationError) return error;
  const code = errorCode(error);
  if (code === 'ENOENT' || code === 'ECONNREFUSED' || code === 'ENOTDIR')
    return new NotRunning('not running');
  if (code === 'ECONNRESET' || code === 'EPIPE') return new ControllerLost({ cause: error });
  const text = `the controller could not be reached: ${error.message}`;
  // The backlog of a controller that accepts nothing fills up.
  if (code !== 'EAGAIN' && !error.message.startsWith(NO_RESPONSE))
    return new OperationError(text, { cause: error });
  return new ControllerSilent(`${text}. To wait for it, and replace it if it hangs: holdfast up --detach`);
}
