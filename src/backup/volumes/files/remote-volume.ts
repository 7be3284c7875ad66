/** The files of a volume behind its agent, which `volume-api.ts` serves. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { json, text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { OperationError } from '../../../base/errors.ts';
import { groupTls } from '../../../database/agent/group-tls.ts';
import type { ScannedPiece } from './pieces.ts';
import type { VolumeFiles } from './volume-files.ts';

export interface AgentAddress {
  readonly host: string;
  readonly port: number;
  readonly certificate: string;
  readonly signal: AbortSignal;
}

/** The response to `read` has this header if there is no content. */
export const UNKNOWN_HEADER = 'holdfast-unknown';

/** @param held is disposed last */
export function remoteVolume(
  { host, port, certificate, signal }: AgentAddress,
  held: AsyncDisposable,
): VolumeFiles {
  const agent = new Agent({ ...groupTls(certificate), keepAlive: true });
  const cutOff = (): void => agent.destroy();
  signal.addEventListener('abort', cutOff);
  const open = async (
    method: string,
    query: object,
    body?: AsyncIterable<Uint8Array>,
  ): Promise<IncomingMessage> => {
    signal.throwIfAborted();
    // The agent has no use for the chunks, of which a large file has too many for a URL.
    const path = `/${method}?request=${encodeURIComponent(JSON.stringify({ ...query, chunks: undefined }))}`;
    const sent = request({ host, port, path, method: 'POST', agent }).on('error', () => undefined);
    const [, [response]] = (await Promise.all([
      body === undefined ? sent.end() : pipeline(body, sent),
      once(sent, 'response'),
    ])) as [unknown, [IncomingMessage]];
    if (response.statusCode === 200) return response;
    throw new OperationError(await text(response));
  };
  const call = async <Result>(
    method: string,
    query = {},
    body?: AsyncIterable<Uint8Array>,
  ): Promise<Result> => (await json(await open(method, query, body))) as Result;
  return {
    async *scan({ known = [], ...query }) {
      yield* piecesIn(await open('scan', query, ReadableStream.from([Buffer.from(JSON.stringify(known))])));
    },
    async read(query) {
      const response = await open('read', query);
      const unknown = response.headers[UNKNOWN_HEADER];
      if (unknown !== 'vanished' && unknown !== 'unreadable') return response;
      response.resume();
      return unknown;
    },
    watchState: () => call('watchState'),
    stat: (query) => call('stat', query),
    isSwapping: () => call('isSwapping'),
    beginRestore: () => call('beginRestore'),
    beginMirror: () => call('beginMirror'),
    unstage: (entry) => call('unstage', entry),
    reuse: (entry) => call('reuse', entry),
    stage: (entry, content) => call('stage', entry, content),
    closeFolder: (entry) => call('closeFolder', entry),
    swap: () => call('swap'),
    endSwap: () => call('endSwap'),
    replacedFolder: () => call('replacedFolder'),
    removeReplaced: () => call('removeReplaced'),
    async [Symbol.asyncDispose]() {
      // An agent that cannot be reached cleans up when it is stopped.
      await call('close').catch(() => undefined);
      signal.removeEventListener('abort', cutOff);
      cutOff();
      await held[Symbol.asyncDispose]();
    },
  };
}

/** A response that breaks off throws, so half a listing is never taken for a whole one. */
async function* piecesIn(response: IncomingMessage): AsyncGenerator<ScannedPiece, void> {
  let rest = '';
  for await (const part of response.setEncoding('utf8') as AsyncIterable<string>) {
    const lines = (rest + part).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const piece = JSON.parse(line) as ScannedPiece | string;
      if (typeof piece === 'string') throw new OperationError(`its agent reports: ${piece}`);
      yield piece;
    }
  }
}
