/** The control socket of the backup process. Only its own user can open it. */
import { once } from 'node:events';
import { chmod, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { errorCode, messageOf, OperationError } from '../../base/errors.ts';
import { sendRequest } from '../../base/http-request.ts';
import type { Base } from '../archive/format.ts';
import type { BackupStatus } from '../report.ts';
import type { SnapshotSummary } from '../volumes/snapshots/take-snapshot.ts';

/** What the socket serves. `BackupService` describes each method. */
interface Controlled {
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
  const server = createServer(({ url }, response) => {
    const method = METHODS.find((name) => url === `/${name}`) ?? 'status';
    Promise.resolve(service[method]()).then(
      (result) => response.end(JSON.stringify(result ?? null)),
      (error: unknown) => response.writeHead(503).end(messageOf(error)),
    );
  });
  await rm(socket, { force: true });
  await once(server.listen(socket), 'listening');
  await chmod(socket, 0o600);
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}

export async function askBackupProcess<Name extends Method>(
  socketPath: string,
  method: Name,
  signal: AbortSignal,
): Promise<Awaited<ReturnType<Controlled[Name]>>> {
  const request = { socketPath, path: `/${method}`, method: 'POST', agent: false, signal };
  const response = await sendRequest(request).catch((error: unknown) => {
    if (!['ENOENT', 'ECONNREFUSED'].includes(errorCode(error) ?? '')) throw error;
    throw new NoBackupProcess('the backup process is not running. See: holdfast status');
  });
  const body = await text(response);
  if (response.statusCode === 200) return JSON.parse(body) as Awaited<ReturnType<Controlled[Name]>>;
  throw new OperationError(body);
}
