/**
 * The parsed application, with defaults filled in and units resolved. Durations are in ms and sizes in bytes. It
 * contains no secrets, except any that the user wrote as a literal `value`.
 */
import type { BackupPolicy, NamedVolume, StoreSettings } from '@holdfast/backup/options';
import type { Route } from '@holdfast/router/options';
import type { Database, Migrations } from './database-model.ts';
import type { Router } from './router-model.ts';
import type { Placement, Service, ValueSource } from './service-model.ts';

export type * from './database-model.ts';
export type * from './router-model.ts';
export type * from './service-model.ts';

/** The optional ledger of ordered transaction logs. */
export interface Ledger {
  readonly store: 'database';
}

/** A smoke test request, with its expected status. */
export interface SmokeRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly status: number;
}

export interface Backup extends StoreSettings, BackupPolicy {
  /** A folder, relative to that of `holdfast.yaml`, or the URL of a path in a bucket. */
  readonly to: string;
  /** The size of a folder's volume, in bytes. */
  readonly storage?: number | undefined;
  readonly storageClass?: string | undefined;
  /** Where the backup pod keeps the data of a restore. */
  readonly scratch?: 'volume' | 'node' | undefined;
  readonly serviceAccountAnnotations?: Readonly<Record<string, string>> | undefined;
}

/** A folder that outlives instances, releases and the App. */
export interface Volume extends NamedVolume {
  /** The services that mount it. A volume for each instance belongs to one service. */
  readonly services: readonly string[];
  /** The size on Kubernetes, in bytes. */
  readonly size: number;
  /** Unset means the cluster's default class. */
  readonly storageClass?: string;
  /** Whether backups include it. */
  readonly backup: boolean;
}

/** A command that runs on a schedule, with the image, environment, files and volumes of a service. */
export interface ScheduledJob {
  readonly name: string;
  readonly service: string;
  readonly command: string;
  /** A cron schedule in `timeZone`. */
  readonly schedule: string;
  readonly timeZone: string;
  /** How long one run may take, in ms. */
  readonly timeout?: number;
}

/** The source of a value that is not written in the file. */
export type SecretSource = Extract<ValueSource, { kind: 'secret' | 'from' | 'file' }>;

/** The sources of the URLs that are told about problems. */
export interface Notify {
  readonly webhook?: SecretSource;
  readonly heartbeat?: SecretSource;
}

export interface MaintenanceSettings {
  /** The page's HTML. */
  readonly page?: string;
  /** The file with it, until `withPageText` has read that. */
  readonly pageFile?: string;
  /** In ms. */
  readonly retryAfter?: number;
  /** The addresses and networks of the clients that still reach the application. */
  readonly allow?: readonly string[];
  /** Whether the page also replaces the router's own 503. */
  readonly whenUnavailable?: boolean;
}

/** The active application is stored in this form, so a key that was added after a release must be optional. */
export interface App {
  readonly name: string;
  readonly services: readonly Service[];
  readonly volumes?: readonly Volume[];
  readonly jobs?: readonly ScheduledJob[];
  /** The placement of Holdfast's own pods, which keep their own service accounts. */
  readonly placement?: Placement;
  /** The routes, in the order in which they are tried. */
  readonly routes: readonly Route[];
  readonly router: Router;
  readonly database?: Database;
  readonly migrations?: Migrations;
  /** The names of the Secrets with registry credentials. */
  readonly imagePullSecrets: readonly string[];
  readonly ledger?: Ledger;
  readonly backup?: Backup;
  readonly notify?: Notify;
  readonly maintenance?: MaintenanceSettings;
  readonly networkPolicy?: { readonly enabled?: boolean; readonly monitoringNamespaces?: readonly string[] };
  /** Parts of the standing warnings that the user has accepted. */
  readonly acknowledge?: readonly string[];
  /** Whether load tests and drills may run without `--yes`. */
  readonly testing: boolean;
  /** Whether the Kubernetes controller leaves the App alone. */
  readonly paused: boolean;
  /** The requests, in the order in which they are sent. */
  readonly smoke: readonly SmokeRequest[];
  /** The size limit of each process's log, in bytes. */
  readonly logs: { readonly size: number };
}
