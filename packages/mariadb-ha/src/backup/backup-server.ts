/** What backups and restores need from one database server. Its agent serves this, and a single server on a machine needs none. */
import type { Readable } from 'node:stream';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import type { LogOffset, LogPosition, LogRead } from './binlog-scan.ts';
import type { OmittedTable } from './omitted-tables.ts';

/** Gets how much a request has done so far: the bytes of the log that it has read, or the files that it has deleted. */
export type OnProgress = (done: number) => void;

export interface BackupServer {
  readonly id: string;
  /** Reads the transactions that no failover can discard any more. */
  follow(request: FollowRequest, signal?: AbortSignal, progress?: OnProgress): Promise<FollowResult>;
  /** Reads transactions that the primary's log lacks. Returns null if this server cannot prove that it has them. */
  bridge(request: BridgeRequest, signal?: AbortSignal, progress?: OnProgress): Promise<LogRead | null>;
  /** Streams a transaction that was too large for its batch. */
  readEvents(request: EventsRequest, signal: AbortSignal): Promise<Readable>;
  /** Streams a base backup, compressed with zstd. It is complete only if `baseResult` then says so. */
  base(request: BaseRequest, signal: AbortSignal): Promise<Readable>;
  baseResult(request: { readonly id: string }): Promise<BaseResult>;
  /** Returns the tables that a restore could not bring back. */
  omitted(request: { readonly database: string }): Promise<readonly OmittedTable[]>;
  /** Returns whether migrations or a schema change are running. An agent of 0.5.0 knows only `lock`, the main database's. */
  isMigrating(request: { readonly lock: string; readonly database?: string }): Promise<boolean>;
  /** Streams the lines of a digest (live-digest.ts) as JSON. */
  digest(request: { readonly database: string }, signal: AbortSignal): Promise<Readable>;
  /** Places restored data beside the live data: a tar stream, or a folder of the same machine, which is moved. */
  stage(data: Readable | { readonly folder: string }, signal: AbortSignal): Promise<void>;
  /** Has the database continue with the staged data. */
  commit(request: { readonly restore: number }): Promise<void>;
  /** Deletes the data that a restore has replaced. */
  discard(request: { readonly restore: number }, signal?: AbortSignal, progress?: OnProgress): Promise<void>;
  describe(): Promise<ServerDescription>;
  readonly site: SiteServer;
}

/** What `backup.site` needs in addition. */
export interface SiteServer {
  /** Closes or opens the server for the application, or only looks. Returns whether it is closed. */
  fence(request: { readonly isClosed?: boolean | undefined }): Promise<boolean>;
  /** Only the primary takes these two. */
  position(request: PositionRequest): Promise<StoredPosition>;
  /** @param events whole transactions, each after the format event of its log */
  apply(request: ApplyRequest, events: Readable, signal: AbortSignal): Promise<void>;
}

export interface PositionRequest {
  readonly database: string;
  /** Null deletes the position. */
  readonly set?: string | null;
  /** They run first, in the application's database. */
  readonly statements?: readonly string[];
}

export interface StoredPosition {
  /** A database has one only if the application has not been able to write since it was set. */
  readonly position?: string | undefined;
  /** The application has no tables. */
  readonly isEmpty: boolean;
  /** A restore has put a hold on its migrations. */
  readonly isHeld?: boolean;
}

/** The position that the database must have, and the one that it gets. */
export type ApplyRequest = Readonly<Record<'after' | 'position', string>>;

export interface BaseRequest {
  readonly id: string;
  /** The application's database. */
  readonly database: string;
}

export interface BaseResult {
  readonly gtid: string;
  readonly bytes: number;
  readonly settings: DatabaseSettings;
  readonly omitted: readonly OmittedTable[];
}

export interface FollowRequest {
  /** Without it, the result is the end of the log. */
  readonly after?: LogPosition | undefined;
  /** The result of the previous request. */
  readonly cursor?: (LogOffset & { readonly run: string }) | undefined;
}

export type FollowResult =
  | { readonly kind: 'not-primary' }
  /** `run` changes whenever the server restarts. */
  | (LogRead & { readonly kind: 'read'; readonly run: string })
  /** The log does not continue `after`. `last` is missing if the server writes no log. */
  | {
      readonly kind: 'broken';
      readonly first?: LogPosition | undefined;
      readonly last?: LogPosition | undefined;
    };

export interface BridgeRequest {
  readonly after: LogPosition;
  /** Reads up to the first transaction of the primary's log, which this server must have too. */
  readonly until?: LogPosition | undefined;
  /** Reads the data that this restore has replaced, to its end. */
  readonly beforeRestore?: number | undefined;
}

export interface EventsRequest extends LogOffset, Pick<BridgeRequest, 'beforeRestore'> {
  readonly size: number;
}

export interface ServerDescription {
  /** The sequence number of its last transaction. Only the primary has it. */
  readonly sequence?: number | undefined;
  /** The number of a restore that it is about to swap in, or else of the last one that it has swapped in. */
  readonly restore?: number | undefined;
  /** The restores whose replaced data it still has, and the folder with that data. */
  readonly replaced?: readonly { readonly restore: number; readonly folder: string }[];
}
