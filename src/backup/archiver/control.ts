/** The control socket of the backup process. Only its own user can open it. */
import { once } from 'node:events';
import { chmod, rm } from 'node:fs/promises';
import { createServer, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { errorCode, messageOf, OperationError, UserError } from '../../base/errors.ts';
import { sendRequest, type HttpRequest } from '../../base/http-request.ts';
import type { Base } from '../archive/format.ts';
import type { BackupStatus } from '../report.ts';
import type { SnapshotSummary } from '../volumes/snapshots/take-snapshot.ts';
import { NO_SITE } from '../messages.ts';
import type { SiteRequest, SiteResult } from '../site/requests.ts';

/** What the socket serves. `BackupService` describes each method. */
export interface Controlled {
  site?(request: SiteRequest, signal: AbortSignal): Promise<SiteResult>;
  status(): BackupStatus;
  checkedStatus(): Promise<BackupStatus>;
  settle(): Promise<BackupStatus>;
  flush(): Promise<number>;
  takeBase(): Promise<Base>;
  takeSnapshots(): Promise<SnapshotSummary[]>;
  refresh(): Promise<void>;
  reopen(): void;
}

const METHODS = [
  'status',
  'checkedStatus',
  'settle',
  'flush',
  'takeBase',
  'takeSnapshots',
  'refresh',
  'reopen',
] as const;
type Method = (typeof METHODS)[number];

/** The backup process is not running. */
export class NoBackupProcess extends OperationError {}

export async function serveControl(service: Controlled, socket: string): Promise<Disposable> {
  const server = createServer((request, response) => {
    const gone = new AbortController();
    response.once('close', () => gone.abort());
    call(service, request, gone.signal).then(
      (result) => response.end(JSON.stringify(result ?? null)),
      (error: unknown) =>
        response
          .writeHead(error instanceof UserError && request.url === '/site' ? 400 : 503)
          .end(messageOf(error)),
    );
  });
  await rm(socket, { force: true });
  await once(server.listen(socket), 'listening');
  await chmod(socket, 0o600);
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}

async function call(service: Controlled, request: IncomingMessage, signal: AbortSignal): Promise<unknown> {
  if (request.url !== '/site')
    return service[METHODS.find((name) => request.url === `/${name}`) ?? 'status']();
  if (service.site === undefined) throw new UserError(NO_SITE);
  return service.site(JSON.parse(await text(request)) as SiteRequest, signal);
}

export function askSite(socketPath: string, request: SiteRequest, signal: AbortSignal): Promise<SiteResult> {
  return ask({ socketPath, path: '/site', body: JSON.stringify(request), signal });
}

export function askBackupProcess<Name extends Method>(
  socketPath: string,
  method: Name,
  signal: AbortSignal,
): Promise<Awaited<ReturnType<Controlled[Name]>>> {
  return ask({ socketPath, path: `/${method}`, signal });
}

async function ask<Result>(request: HttpRequest): Promise<Result> {
  const response = await sendRequest({ ...request, method: 'POST', agent: false }).catch((error: unknown) => {
    if (!['ENOENT', 'ECONNREFUSED'].includes(errorCode(error) ?? '')) throw error;
    throw new NoBackupProcess('the backup process is not running. See: holdfast status');
  });
  const body = await text(response);
  if (response.statusCode === 200) return JSON.parse(body) as Result;
  throw new (response.statusCode === 400 ? UserError : OperationError)(body);
}
