/** A service that speaks only HTTP/2, and a client that needs what gRPC needs: streams in both directions, and trailers. */
import assert from 'node:assert/strict';
import { connect, type ClientHttp2Session } from 'node:http2';

export const ECHO_COMMAND = `exec node -e "
const server = require('http2').createServer((request, response) => {
  response.addTrailers({ 'grpc-status': request.headers.te === 'trailers' ? 0 : 13, instance: process.env.INSTANCE });
  request.pipe(response);
}).listen(process.env.PORT, process.env.HOST);
process.on('SIGTERM', () => process.exit());"`;

export function channel(url: string): ClientHttp2Session & Disposable {
  const session = connect(url);
  return Object.assign(session, { [Symbol.dispose]: () => session.destroy() });
}

/**
 * @param meanwhile runs between two messages of the stream
 * @returns the instance that has responded
 */
export async function echoCall(
  session: ClientHttp2Session,
  user: string,
  meanwhile?: () => Promise<unknown>,
): Promise<string> {
  const headers = {
    ':method': 'POST',
    ':path': '/shop.Echo/Chat',
    'content-type': 'application/grpc',
    te: 'trailers',
    'x-user': user,
  };
  const stream = session.request(headers, { signal: AbortSignal.timeout(180_000) });
  const replies = stream[Symbol.asyncIterator]();
  let trailers: Record<string, unknown> = {};
  stream.once('trailers', (received) => (trailers = received)).write('first');
  assert.equal(String((await replies.next()).value), 'first');
  await meanwhile?.();
  stream.end('second');
  assert.equal(String((await replies.next()).value), 'second');
  assert.ok((await replies.next()).done);
  assert.equal(trailers['grpc-status'], '0');
  return String(trailers['instance']);
}
