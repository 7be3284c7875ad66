/** The model of `database`. Durations are in ms and sizes in bytes. */
import type { DatabaseSettings, DeclaredAccount } from '@holdfast/mariadb/options';
import type { Placement, Resources, ValueSource } from './service-model.ts';

export type Database = ManagedDatabase | ExternalDatabase;

export interface Migrations {
  /** The folder of migration files, relative to the folder of `holdfast.yaml`. */
  readonly path: string;
  /** A migration command to run instead of files, with the environment of `service` or else of the first service. */
  readonly run?: string;
  readonly service?: string;
  /** How long the command may run, in ms. */
  readonly timeout?: number;
  /** On Kubernetes, at most one of `image` and `configMap` has the files. With neither, `deploy` uploads them. */
  readonly image?: string;
  readonly configMap?: string;
}

/** A database besides the main one. */
export interface AdditionalDatabase {
  readonly name: string;
  readonly migrations?: Migrations;
  /** The SQL files for it when it is new, relative to the folder of `holdfast.yaml`. */
  readonly initialData?: readonly string[];
  /** Set if the server is external. */
  readonly url?: ValueSource;
}

export interface ManagedDatabase {
  readonly topology: 'single' | 'replication' | 'galera';
  /** The number of servers, which is 1 with topology `single`. */
  readonly instances: number;
  /** Set if the primary commits when no replica can acknowledge. Otherwise writes wait. */
  readonly writesAlone?: true;
  /** Set if reads at `DATABASE_READ_URL` may miss acknowledged writes. */
  readonly staleReads?: true;
  /** Set if every Galera server accepts writes. Otherwise only the primary does. */
  readonly isMultiPrimary?: true;
  /** How long the primary may be unresponsive before a failover, in ms, if the file sets it. */
  readonly failoverTimeout?: number;
  /** How long a statement waits for a primary, in ms, if the file sets it. */
  readonly primaryWait?: number;
  /** Set if the SQL proxy records no statements. */
  readonly queryStatistics?: false;
  /** When the servers are compared, as a cron schedule or `never`, if the file sets it. */
  readonly verify?: string;
  /** The untested MariaDB series to which the data may be converted, such as `12.3`. */
  readonly upgradeTo?: string;
  /** Over how many zones the servers must spread, if the file requires that. */
  readonly zones?: number;
  /** The names and the port under which a pod reaches its SQL proxy, if the file sets them. */
  readonly hostNames?: readonly string[];
  readonly hostPort?: number;
  /** The logins that a pod's SQL proxy accepts in place of the service's account. Without a secret, the password is empty. */
  readonly logins?: readonly {
    readonly user: string;
    readonly password?: { readonly secret: string; readonly key: string };
    /** If it is set, only the services with one of these databases get the login. */
    readonly databases?: readonly string[];
  }[];
  /** The SQL files for a new database, relative to the folder of `holdfast.yaml`. */
  readonly initialData?: readonly string[];
  /** The schema's name on the server. */
  readonly name: string;
  /** In the order of the file. Use `databasesOf`, which includes the main one. */
  readonly additional?: readonly AdditionalDatabase[];
  /** The size of the InnoDB buffer pool, in bytes. */
  readonly memory: number;
  /** MariaDB's variables, if the file sets any. */
  readonly settings?: DatabaseSettings;
  /** The accounts of people and tools, sorted by name, if the file declares any. */
  readonly accounts?: readonly DeclaredAccount[];
  /** The image of the servers on Kubernetes. Unset means the controller's default. */
  readonly image?: string;
  /** The size of the Kubernetes volume, in bytes. */
  readonly storage: number;
  /** The size up to which the volumes grow by themselves, in bytes. */
  readonly maxStorage?: number;
  /** Unset means the cluster's default class. */
  readonly storageClass?: string;
  /** The user's Secret with one password per account. Without one, the passwords are generated. */
  readonly existingSecret?: string;
  /** The App's placement without its service account, with the database's own keys merged into it. */
  readonly placement?: Placement;
  readonly resources?: Resources;
}

/** A server that the user manages. */
export interface ExternalDatabase {
  readonly topology: 'external';
  readonly url: ValueSource;
  readonly additional?: readonly AdditionalDatabase[];
  /** The space-separated URLs of the replicas that a backfill waits for. */
  readonly replicas?: ValueSource;
}
