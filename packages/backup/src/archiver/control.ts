/** The control socket of the backup process. Only its own user can open it. */
import { errorCode, OperationError, UserError } from '@holdfast/base';
import { client, listenOnSocket, only, overHttp, serve, type Remote } from '@holdfast/base/calls';
import type { Base } from '../archive/format.ts';
import type { BackupStatus } from '../report.ts';
import type { SnapshotSummary } from '../volumes/snapshots/take-snapshot.ts';
import { NO_SITE } from '../messages.ts';
import type { Work } from '../restore/work.ts';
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

/** The backup process is not running. */
export class NoBackupProcess extends OperationError {}

export async function serveControl(service: Controlled, socket: string): Promise<Disposable> {
  const site = service.site?.bind(service) ?? (() => Promise.reject(new UserError(NO_SITE)));
  return listenOnSocket(serve({ ...only(service, METHODS), site }), socket);
}

export function backupProcess({
  installation,
  signal,
}: Pick<Work, 'installation' | 'signal'>): Remote<Required<Controlled>> {
  return client(overHttp({ socketPath: installation.socket, agent: false, explain }), signal);
}

function explain(error: Error): Error {
  if (!['ENOENT', 'ECONNREFUSED'].includes(errorCode(error) ?? '')) return error;
  return new NoBackupProcess('the backup process is not running. See: holdfast status');
}
