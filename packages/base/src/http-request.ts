/** Sends one HTTP request where `fetch` does not fit: to a Unix socket, through an agent, or with a Host header. */
import { request, type ClientRequest, type IncomingMessage, type RequestOptions } from 'node:http';
import { pipeline, Readable } from 'node:stream';

export interface HttpRequest extends RequestOptions {
  readonly body?: string | Readable | undefined;
  /** The message of the error when the connection has been idle for `timeout` ms. */
  readonly timeoutMessage?: string;
}

/**
 * Resolves as soon as the headers arrive, whatever the status. The caller reads or destroys the response, which reports
 * any later error.
 * @param create is `request` of `node:https` for TLS. It is an argument so that other processes do not load that module.
 * @throws at once if the options are invalid, such as a header with a line break
 */
export function sendRequest(
  { body, timeoutMessage, ...options }: HttpRequest,
  create: (options: RequestOptions) => ClientRequest = request,
): Promise<IncomingMessage> {
  const sent = create(options);
  return new Promise((resolve, reject) => {
    let response: IncomingMessage | undefined;
    sent.on('error', reject).once('response', (received) => resolve((response = received)));
    if (timeoutMessage !== undefined)
      sent.on('timeout', () => (response ?? sent).destroy(new Error(timeoutMessage)));
    // A failed upload destroys the request, which reports the error.
    if (body instanceof Readable) pipeline(body, sent, () => undefined);
    else sent.end(body);
  });
}
