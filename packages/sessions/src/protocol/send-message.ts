/**
 * Sends one request of the handoff protocol. There are hundreds a second, and `fetch` or an `AbortSignal.timeout` for
 * each would cost more CPU than the request itself.
 */
import { request, type Agent, type OutgoingHttpHeaders } from 'node:http';

export interface ProtocolMessage {
  readonly url: string;
  readonly method: 'GET' | 'PUT' | 'POST';
  readonly headers: OutgoingHttpHeaders;
  readonly body?: string | undefined;
  /** The time for the whole exchange. */
  readonly timeoutMs: number;
}

export interface ProtocolResponse {
  readonly status: number;
  readonly text: string;
}

/** A longer response is an error, so that a faulty instance cannot exhaust the sender's memory. */
const MOST_CHARACTERS = 64 * 1024 * 1024;

/** @throws the socket's error, or an Error when the response is late, incomplete or too long */
export function sendMessage(agent: Agent, message: ProtocolMessage): Promise<ProtocolResponse> {
  const { url, method, headers, body, timeoutMs } = message;
  return new Promise((resolve, reject) => {
    const sent = request(url, { method, headers, agent });
    const fail = (error: Error): void => {
      clearTimeout(timer);
      reject(error);
      sent.destroy();
    };
    const timer = setTimeout(() => fail(new Error(`no response within ${timeoutMs} ms`)), timeoutMs).unref();
    sent.on('error', fail).once('response', (response) => {
      let text = '';
      response.setEncoding('utf8').on('error', fail);
      response.on('data', (piece: string) => {
        text += piece;
        if (text.length > MOST_CHARACTERS) fail(new Error('the response is too long'));
      });
      response.once('end', () => {
        clearTimeout(timer);
        resolve({ status: response.statusCode ?? 0, text });
      });
    });
    sent.end(body);
  });
}
