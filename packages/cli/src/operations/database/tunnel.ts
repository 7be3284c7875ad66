/** A port on this machine's loopback interface that leads to the database, for a desktop client. */
import { messageOf, OperationError, pollUntil } from '@holdfast/base';
import { connect, listen, targetFlags, type Target, type UrlRequest } from '@holdfast/client';
import { probeDatabase } from '@holdfast/mariadb';

export interface TunnelRequest extends UrlRequest {
  /** The default is any free one. */
  readonly port?: number | undefined;
}

export interface Tunnel extends AsyncDisposable {
  /** It has a password if the request has a login. */
  readonly url: string;
}

/** On a cluster a new account reaches the servers a moment after `deploy`, through the kubelet. In ms. */
const LOGIN_TIMEOUT = 60_000;
const PROBE_TIMEOUT = 10_000;

/** @throws OperationError when the login does not work through it */
export async function openTunnel(target: Target, request: TunnelRequest): Promise<Tunnel> {
  const database = await (await connect(target)).database();
  const url = new URL(await database.url(request));
  const relay = await database.relay(request);
  const local = await listen(
    (socket, closed) =>
      relay(socket, closed).catch((error: unknown) => {
        if (!closed.aborted) target.notify(`warning: ${messageOf(error)}`);
      }),
    request.port,
  );
  url.host = `127.0.0.1:${local.port}`;
  try {
    if (request.login !== undefined) await untilLoginWorks(url.href, target);
  } catch (error) {
    await local.close();
    throw error;
  }
  return { url: url.href, [Symbol.asyncDispose]: local.close };
}

async function untilLoginWorks(url: string, target: Target): Promise<void> {
  const { interrupted: signal, notify } = target;
  let reason: string | undefined;
  const works = async (): Promise<boolean> => {
    const answer = await probeDatabase(url, PROBE_TIMEOUT, signal);
    if (answer.answers) return true;
    if (reason === undefined) notify(`waiting until the login works: ${answer.reason}`);
    reason = answer.reason;
    return false;
  };
  if ((await pollUntil(works, { interval: 1_000, timeout: LOGIN_TIMEOUT, signal })) !== true)
    throw new OperationError(
      `the login does not work: ${reason}. See: holdfast database status${targetFlags(target)}`,
    );
}
