/** Reads the agent's settings from its environment variables. */
import * as z from 'zod';
import { defined, durationIn, textIn, UserError, type Environment } from '@holdfast/base';
import type { DatabaseSettings, SeveralServers } from '@holdfast/mariadb/options';
import { memberSchema, type MemberSettings } from '../cluster/member-settings.ts';
import { parseSettings } from '../settings/settings-file.ts';

export interface AgentSettings {
  /** The application's database. */
  readonly database: string;
  /** The size of the buffer pool, in bytes. */
  readonly memory: number;
  /** The entries of `database.settings` that need a restart. The others are in a file beside `recordFile`. */
  readonly restartSettings?: DatabaseSettings;
  /** `database.upgradeTo`, if the file sets it. */
  readonly upgradeTo?: string;
  /** The database is backed up, so the server writes a binary log, and the agent serves it. */
  readonly isArchived: boolean;
  /** See `ServerConfigOptions`. */
  readonly startsFenced?: boolean;
  /** The folder with one file per account, named after the user and containing the password. */
  readonly accountsFolder: string;
  /** The folder on the volume that holds the data, the lock and temporary files. */
  readonly dataFolder: string;
  /** A writable folder for the files that are recreated at each start: socket, options and accounts. */
  readonly scratchFolder: string;
  /** The ports of MariaDB and of the agent's API. */
  readonly port: number;
  readonly probePort: number;
  /** How long MariaDB may take to shut down after SIGTERM before it is killed, in ms. */
  readonly graceMs: number;
  /**
   * The file with the database's record (see data-stamp.ts), which the platform keeps outside the volume. The file may
   * not exist.
   */
  readonly recordFile?: string;
  /** The address that MariaDB and the agent listen on. The default is every address. */
  readonly host?: string;
  /** Set only for a database with several servers. */
  readonly membership?: Membership;
}

export interface Membership {
  readonly self: string;
  /** The desired topology. */
  readonly topology: SeveralServers;
  /** All members, in a stable order. The first one is the initial primary. */
  readonly members: readonly MemberSettings[];
  readonly lease: LeaseLocation;
  /** Whether the primary keeps accepting writes when no replica can acknowledge them. */
  readonly writesAlone: boolean;
  /** Whether the SQL proxies read from a replica without waiting for it. */
  readonly staleReads: boolean;
  /** Whether every Galera server should accept writes. */
  readonly isMultiPrimary: boolean;
  /** How long the primary may be unresponsive before a failover, in ms. Overload can raise it (see timeouts.ts). */
  readonly failoverTimeout: number;
  /** `database.verify`, if the file sets it. */
  readonly verify?: string;
  /** The Kubernetes node that this member runs on. */
  readonly node?: string;
  /** The ports of this member's own proxy, if it has one. */
  readonly proxy?: { readonly writePort: number; readonly readPort: number; readonly primaryPort?: number };
}

/**
 * Where the lease is stored: in a shared folder, or on Kubernetes in a ConfigMap, where the pod also publishes its
 * address.
 */
export type LeaseLocation =
  | { readonly folder: string }
  | { readonly configMap: string; readonly address: string };

const largestPort = 65_535;

/** @throws UserError that names the invalid variable */
export function agentSettings(env: Environment): AgentSettings {
  const settings = env['HOLDFAST_DATABASE_SETTINGS'];
  return {
    database: textIn(env, 'HOLDFAST_DATABASE_NAME'),
    memory: wholeNumber(env, 'HOLDFAST_DATABASE_MEMORY', 134_217_728, 2 ** 50),
    isArchived: env['HOLDFAST_BACKUP'] === 'on',
    accountsFolder: textIn(env, 'HOLDFAST_ACCOUNTS_FOLDER'),
    dataFolder: textIn(env, 'HOLDFAST_DATA', '/var/lib/holdfast/database'),
    scratchFolder: textIn(env, 'HOLDFAST_FOLDER', '/var/run/holdfast'),
    port: wholeNumber(env, 'HOLDFAST_DATABASE_PORT', 3306, largestPort),
    probePort: wholeNumber(env, 'HOLDFAST_PROBE_PORT', 8081, largestPort),
    graceMs: durationIn(env, 'HOLDFAST_GRACE', '55s'),
    ...defined({
      host: env['HOLDFAST_HOST'],
      upgradeTo: env['HOLDFAST_UPGRADE_TO'],
      startsFenced: env['HOLDFAST_SITE'] === 'on' || undefined,
      restartSettings: settings === undefined ? undefined : parseSettings(settings),
      recordFile: env['HOLDFAST_DATABASE_RECORD'],
      membership: membershipIn(env),
    }),
  };
}

function membershipIn(env: Environment): Membership | undefined {
  const text = env['HOLDFAST_MEMBERS'];
  if (text === undefined || text === '') return undefined;
  const members = z.array(memberSchema).min(1).parse(JSON.parse(text));
  const self = textIn(env, 'HOLDFAST_MEMBER');
  if (!members.some(({ id }) => id === self))
    throw new UserError(`HOLDFAST_MEMBER is ${self}, which is not one of HOLDFAST_MEMBERS`);
  const optional = defined({
    proxy: proxyIn(env),
    node: env['HOLDFAST_NODE'],
    verify: env['HOLDFAST_DATABASE_VERIFY'],
  });
  const writesAlone = env['HOLDFAST_WITHOUT_REPLICAS'] === 'write';
  const failoverTimeout = durationIn(env, 'HOLDFAST_FAILOVER_TIMEOUT', '2s');
  return {
    self,
    topology: topologyIn(env),
    members,
    lease: leaseLocationIn(env),
    writesAlone,
    staleReads: env['HOLDFAST_STALE_READS'] === 'on',
    isMultiPrimary: env['HOLDFAST_WRITERS'] === 'all',
    failoverTimeout,
    ...optional,
  };
}

function topologyIn(env: Environment): SeveralServers {
  const topology = textIn(env, 'HOLDFAST_TOPOLOGY', 'replication');
  if (topology === 'replication' || topology === 'galera') return topology;
  throw new UserError(`HOLDFAST_TOPOLOGY must be replication or galera, not "${topology}"`);
}

function leaseLocationIn(env: Environment): LeaseLocation {
  const configMap = env['HOLDFAST_LEASE_CONFIG_MAP'];
  if (configMap === undefined) return { folder: textIn(env, 'HOLDFAST_LEASE_FOLDER') };
  return { configMap, address: textIn(env, 'POD_IP') };
}

function proxyIn(env: Environment): Membership['proxy'] {
  if (env['HOLDFAST_PROXY_PORT'] === undefined) return undefined;
  const port = (name: string): number => wholeNumber(env, name, 0, largestPort);
  const primary =
    'HOLDFAST_PROXY_PRIMARY_PORT' in env ? { primaryPort: port('HOLDFAST_PROXY_PRIMARY_PORT') } : {};
  return { writePort: port('HOLDFAST_PROXY_PORT'), readPort: port('HOLDFAST_PROXY_READ_PORT'), ...primary };
}

function wholeNumber(env: Environment, name: string, usual: number, most: number): number {
  const text = textIn(env, name, String(usual));
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (value >= 1 && value <= most) return value;
  throw new UserError(`${name} must be a whole number from 1 to ${most}, not "${text}"`);
}
