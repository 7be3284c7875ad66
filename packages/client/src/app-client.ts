/**
 * The interface through which programs operate a running application, wherever it runs. It takes plain values and
 * writes no output, so the command line and a web server can both use it. `connect` returns an implementation.
 */
import type { Environment } from '@holdfast/base';
import type { MetricsReport } from '@holdfast/base/metrics';
import type {
  ApplicationControl,
  AppStatus,
  History,
  JobResult,
  MetricsEndpoint,
  RestoreEvent,
  Status,
} from '@holdfast/engine/status';
import type { CheckpointStore } from '@holdfast/ledger/checkpoints';
import type { Ledger } from '@holdfast/ledger/client';
import type { LeaseStore } from '@holdfast/mariadb-ha/cluster';
import type { DataStamp } from '@holdfast/mariadb-ha/server';
import type { MigrationSet } from '@holdfast/migrator/files';
import type { App } from '@holdfast/spec';
import type { InstalledBackup, ShowProgress } from './backup/backup-access.ts';
import type { SqlAccess } from './database/sql-access.ts';
import type { PasswordRotation } from './database/password-rotation.ts';
import type { Relay } from './local-port.ts';
import type { Rebuild, RebuildRequest } from './backup/rebuild.ts';
import type { ActivityAccess } from './database/activity.ts';
import type { Finding } from './finding.ts';
import type { OneOffCommand } from './one-off-command.ts';
import type { SecretStore } from './secrets/secret-store.ts';
import type { VolumeCommand } from './volumes/volume-command.ts';

/** Says which application to operate, and on whose behalf. */
export interface Target {
  /** A folder or a file. The default is the nearest holdfast.yaml at or above `cwd`. */
  readonly app?: string | undefined;
  /** A kubeconfig context, or `.` for the current one. Without it the application is on this machine. */
  readonly context?: string | undefined;
  /** The default is the context's own namespace. */
  readonly namespace?: string | undefined;
  /** Files that are merged over holdfast.yaml for a cluster, relative to `cwd`. */
  readonly values?: readonly string[] | undefined;
  readonly cwd: string;
  readonly env: Environment;
  /** Aborting it cancels long operations in an orderly way. */
  readonly interrupted: AbortSignal;
  /** Aborting it also skips their cleanup. */
  readonly hurried: AbortSignal;
  /** Receives progress messages and warnings that are meant for a person. */
  readonly notify: (message: string) => void;
  /** The program supplies both platforms, so that operations import neither. `context` chooses between them. */
  readonly platforms: Platforms;
}

/** What each platform implements for the operations, which know neither of them. */
export interface PlatformAccess {
  /** @throws UserError when the application's folder or the kubeconfig context does not exist */
  connect(target: Target): Promise<AppClient>;
  /** Checks that the platform has everything the application needs. It also works where there is no application yet. */
  diagnose(target: Target): Promise<Finding[]>;
  /** Stops the application and keeps its data. @returns false when there was no application, and so no data to keep */
  stop(target: Target): Promise<boolean>;
  /** Runs one command with a service's environment. @returns its exit code */
  runOneOff(target: Target, request: OneOffCommand): Promise<number>;
  /** Runs one command where a volume is mounted. @returns its exit code */
  runInVolume(target: Target, request: VolumeCommand): Promise<number>;
  /** Prepares the restore of a whole installation. Returns undefined if the request is for the database of a running one. */
  rebuild(target: Target, request: RebuildRequest, progress: ShowProgress): Promise<Rebuild | undefined>;
  /** Reaches the database's running and recorded statements. On a machine it works without the controller. */
  activity(target: Target): Promise<ActivityAccess>;
  /** Reaches the user's secrets. The application does not have to exist yet. */
  secrets(target: Target): Promise<SecretStore>;
  /** Returns the application that `site follow` is about to start, or that another tool manages. */
  siteDefinition(target: Target): Promise<App>;
  /** Returns the application as the user's own files describe it. Only they may name a file of this machine, and an App's spec may not. */
  ownFile(target: Target): Promise<{ readonly app: App; readonly folder: string }>;
}

export interface Platforms {
  readonly machine: PlatformAccess;
  readonly cluster: PlatformAccess;
}

/** Methods throw a `UserError` that says what to do when the application is not running or does not exist. */
export interface AppClient extends ApplicationControl {
  /** Migrations run in a Job, whose output is not part of the status. */
  readonly hasMigrationJob: boolean;
  /** Instances run the code in the application's folder, and not an image. */
  readonly restartLoadsCode: boolean;
  /** Returns the most detailed status available, which is slower to collect than `status`. */
  inspect(): Promise<AppStatus>;
  /** Returns the traffic and the events of the last hour. What cannot be read is explained in `notes`. */
  history(): Promise<History>;
  /** Adds an event to the history. */
  record(event: RestoreEvent): Promise<void>;
  /** Returns the desired application: the file on a machine, and the App's spec on a cluster. */
  definition(): Promise<App>;
  /** Calls `onLine` for each selected line. With `follow` it resolves only when the target is interrupted. */
  logs(query: LogQuery, onLine: (line: LogLine) => void): Promise<void>;
  /** Returns what the failing readiness check of an instance prints or responds, if that can be found out. */
  healthOutput(id: string): Promise<string | undefined>;
  /** Returns the last lines that an instance or a component has written. */
  lastLines(id: string, count: number): Promise<readonly string[]>;
  /**
   * Runs a job now, and calls `onLine` for its output. Returns undefined when the target is interrupted, which leaves the run going.
   * @throws OperationError when the job is held or already running
   */
  runJob(name: string, onLine: (line: LogLine) => void): Promise<JobResult | undefined>;
  /** Makes the router reachable from this machine, until the result is disposed. */
  router(request?: RouterRequest): Promise<RouterAccess>;
  database(): Promise<DatabaseClient>;
  ledger(): Promise<LedgerAccess>;
  /** @throws UserError when the application has no backups */
  backup(): Promise<InstalledBackup>;
  /** Returns the Prometheus metrics of every component that can be reached, and names the others. */
  metrics(): Promise<MetricsReport>;
  /** Opens the address that Prometheus scrapes. @throws UserError on a cluster, where it scrapes the pods */
  serveMetrics(): Promise<MetricsEndpoint>;
}

export interface RouterRequest {
  /** The local port that is forwarded to a cluster. The default is any free one. */
  readonly port?: number | undefined;
  /** Forwards to the HTTPS port if the routers have one, because they may redirect a browser to it. */
  readonly prefersHttps?: boolean;
}

export interface RouterAccess extends AsyncDisposable {
  readonly url: string;
  /** The routers' host name in the cluster, if this process forwards the URL to them. */
  readonly forwardsTo?: string;
}

export interface LogQuery {
  /** A service, an instance or a component. The default is everything except the controller. */
  readonly about: string | undefined;
  /** How many existing lines of each source to start with. */
  readonly lines: number;
  readonly follow: boolean;
}

export interface LogLine {
  /** The instance or component that wrote the line. */
  readonly id: string;
  readonly text: string;
}

/** The platform-specific part of operating a database. `packages/client/src/database/` builds on it. */
export interface DatabaseClient {
  /** A member may fail without a reason in its status, because a NetworkPolicy can cut its agent off. */
  readonly mayLackReasons: boolean;
  /** Adds what only the members' agents know, such as replication lag. */
  withDetails(database: Status['database']): Promise<Status['database']>;
  /** Returns the lease of a database with several servers. It works without the controller. */
  leaseStore(): Promise<LeaseStore>;
  url(request: UrlRequest): Promise<string>;
  /** Reaches a database with its migrator's account, or with the URL of an external one. */
  access(request?: Pick<UrlRequest, 'read' | 'database'>): Promise<SqlAccess>;
  /** Returns what connects a local client with the primary, or with a replica, wherever that is at the time. */
  relay(request: Pick<UrlRequest, 'read'>): Promise<Relay>;
  /** Returns the files that the controller would apply, unless the database has none or runs a command. */
  migrationFiles(database?: string): Promise<MigrationSet | undefined>;
  /** Makes the controller compare the migrations with the database again, and apply those that are pending. */
  rerunMigrations(): Promise<void>;
  /**
   * Holds or releases `migrations.run` where it cannot see the hold in a restored database, which is on a cluster. Either ends
   * the wait for the initial data.
   */
  holdMigrationCommand(reason: string | undefined): Promise<void>;
  passwords(topology: string): Promise<PasswordRotation>;
  /** Replaces the record that a single server's data is checked against at startup. */
  writeRecord(record: DataStamp, server: string): Promise<void>;
}

export interface UrlRequest {
  /** Returns the address that reads from the replicas. */
  readonly read?: boolean;
  /** Includes the user and password of this service, or of `migrator`. */
  readonly login?: string;
  /** By default the login's first database, or else the main one. */
  readonly database?: string | undefined;
}

export interface LedgerAccess {
  connect(): Promise<Ledger>;
  /** Returns the checkpoints that are stored outside the database, unless the ledger is known only by its URL. */
  checkpoints(): Promise<CheckpointStore | undefined>;
  /** Returns the signing key's seed from the platform's own storage, never from the ledger under test. */
  seed(): Promise<string | undefined>;
}
