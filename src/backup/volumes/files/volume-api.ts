/** Serves the files of a volume to the backup pod. Both sides authenticate with the database's certificate. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import { json } from 'node:stream/consumers';
import { finished, pipeline } from 'node:stream/promises';
import { withoutGarbage } from '../../../base/buffer-garbage.ts';
import { messageOf, OperationError } from '../../../base/errors.ts';
import { printable } from '../../../base/format.ts';
import { groupTls } from '../../../database/agent/group-tls.ts';
import type { ScannedPiece } from './pieces.ts';
import { UNKNOWN_HEADER } from './remote-volume.ts';
import type { ScanQuery, VolumeFiles } from './volume-files.ts';

const CALLS = [
  'watchState',
  'stat',
  'isSwapping',
  'beginRestore',
  'beginMirror',
  'unstage',
  'reuse',
  'closeFolder',
  'swap',
  'endSwap',
  'replacedFolder',
  'removeReplaced',
] as const;

/** A path and a link's target have up to 4 KiB each, and six times that in a URL. */
const MAX_HEADER_BYTES = 64 * 1024;
const LISTING_BYTES = 32 * 1024;

export function volumeServer(files: VolumeFiles, certificate: string): Server {
  const options = { ...groupTls(certificate), requestCert: true, rejectUnauthorized: true };
  // A large file arrives as one request, and a connection that is closed while idle could fail the next one.
  const limits = { requestTimeout: 0, keepAliveTimeout: 0, maxHeaderSize: MAX_HEADER_BYTES };
  return createServer({ ...options, ...limits }, (request, response) => {
    respond(files, request, response).catch(async (error: unknown) => {
      if (response.headersSent) return void response.destroy();
      await finished(request.resume()).catch(() => undefined);
      response.writeHead(503).end(messageOf(error));
    });
  });
}

async function respond(
  files: VolumeFiles,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const url = new URL(request.url ?? '', 'https://agent');
  const [method, query] = [
    url.pathname.slice(1),
    JSON.parse(url.searchParams.get('request') ?? '{}') as never,
  ];
  if (method === 'scan') {
    const known = (await json(request)) as string[];
    return pipeline(linesOf(files.scan({ ...(query as ScanQuery), known })), response);
  }
  if (method === 'read') {
    const content = await files.read(query);
    if (typeof content !== 'string') return pipeline(withoutGarbage(content), response);
    return void response.setHeader(UNKNOWN_HEADER, content).end();
  }
  response.end(JSON.stringify((await call(files, method, query, request)) ?? null));
}

function call(files: VolumeFiles, method: string, query: never, body: IncomingMessage): PromiseLike<unknown> {
  // The request must survive a failure, so that the response can name it.
  if (method === 'stage')
    return files.stage(query, withoutGarbage(body.iterator({ destroyOnReturn: false })));
  if (method === 'close') return files[Symbol.asyncDispose]();
  const known = CALLS.find((name) => name === method);
  if (known === undefined) throw new OperationError(`the agent has no method ${method}`);
  return files[known](query);
}

/** A failure becomes the last line, which is a string. */
async function* linesOf(pieces: AsyncIterable<ScannedPiece>): AsyncGenerator<string, void> {
  let text = '';
  try {
    for await (const piece of pieces)
      if ((text += `${JSON.stringify(piece)}\n`).length >= LISTING_BYTES) {
        yield text;
        text = '';
      }
  } catch (error) {
    text += `${JSON.stringify(printable(messageOf(error)))}\n`;
  }
  yield text;
}
