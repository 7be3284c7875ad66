/**
 * Divides a server's connections between its accounts. The limits of the services and of the declared accounts add up to less than
 * `max_connections`, so no leak keeps out Holdfast's own work or another service. Pure.
 */
import * as z from 'zod';
import { declaredUser, migratorOf, serviceUser, spreadUser } from '@holdfast/mariadb/accounts';
import {
  settingNumber,
  type DatabaseAccess,
  type DatabaseSettings,
  type LimitOptions,
} from '@holdfast/mariadb/options';
import type { AccountLimit, DatabaseAccounts } from './database-accounts.ts';
import { MAX_CONNECTIONS, POLICY_KEY } from '../settings/default-settings.ts';
import { dynamicSettings } from '../settings/restart-settings.ts';

const PER_INSTANCE = 50;
const PER_DECLARED_ACCOUNT = 20;
/** Each connection is a thread and a file descriptor, so the scaling bounds raise `max_connections` no further. */
const MOST_CONNECTIONS = 10_000;
/** A fifth of the connections, within these bounds, is for the agents, backups, migrations, the ledger and shells. */
const RESERVED = { least: 10, most: 50 };
/** A member also has the connections of its replicas and of the heartbeat. */
const PER_MEMBER = 2;

/** What the servers need to know of the options, by user. It holds only what differs from the defaults, and is usually empty. */
const policySchema = z.object({
  /** The connections of the services that need more than `MAX_CONNECTIONS`. */
  demands: z.record(z.string(), z.number()).optional(),
  /** The services that log in as the migrator. */
  migrators: z.array(z.string()).optional(),
  /** The services with `spreadReads`. */
  spreading: z.array(z.string()).optional(),
  /** The declared accounts with their statement time limits, in ms. */
  timeLimits: z.record(z.string(), z.number()).optional(),
  access: z
    .object({
      additional: z.array(z.string()).readonly(),
      byUser: z.record(z.string(), z.array(z.string()).readonly()),
    })
    .optional(),
});

type Policy = z.infer<typeof policySchema>;

export interface ServerLimits {
  readonly maxConnections: number;
  /** By user. Holdfast's own accounts have no limit. */
  readonly limits: Readonly<Record<string, AccountLimit>>;
}

/** Returns what is published to the running servers: the dynamic settings, and the policy as one more entry. */
export function settingsWithPolicy({
  access,
  services,
  accounts = [],
  settings: all,
}: LimitOptions): DatabaseSettings {
  const demands = services
    .map(({ name, maxInstances }) => [serviceUser(name), PER_INSTANCE * maxInstances] as const)
    .filter(([, demand]) => demand > MAX_CONNECTIONS);
  const migrators = services
    .filter(({ changesSchema }) => changesSchema)
    .map(({ name }) => serviceUser(name));
  const spreading = services.filter(({ spreadReads }) => spreadReads).map(({ name }) => serviceUser(name));
  const timeLimits = accounts.map((one) => [declaredUser(one), one.timeLimit] as const);
  const policy: Policy = {
    ...(demands.length > 0 && {
      demands: Object.fromEntries(demands.toSorted(([a], [b]) => (a < b ? -1 : 1))),
    }),
    ...(migrators.length > 0 && { migrators: migrators.toSorted() }),
    ...(spreading.length > 0 && { spreading: spreading.toSorted() }),
    ...(timeLimits.length > 0 && { timeLimits: Object.fromEntries(timeLimits) }),
    ...(access && { access }),
  };
  const settings = dynamicSettings(all);
  return Object.keys(policy).length === 0 ? settings : { ...settings, [POLICY_KEY]: JSON.stringify(policy) };
}

/** Returns who reaches which database according to the published settings. */
export function accessIn(settings: DatabaseSettings = {}): DatabaseAccess | undefined {
  return policyIn(settings).access;
}

function policyIn(settings: DatabaseSettings): Policy {
  return policySchema.parse(JSON.parse(settings[POLICY_KEY] ?? '{}'));
}

/** @param settings the published ones */
export function serverLimits(accounts: DatabaseAccounts, settings: DatabaseSettings = {}): ServerLimits {
  const policy = policyIn(settings);
  const { migrators = [], spreading = [], timeLimits = {} } = policy;
  const services = accounts.services.map(({ user }) => user);
  const demandOf = (users: readonly string[]): number =>
    users.reduce((sum, user) => sum + (policy.demands?.[user] ?? MAX_CONNECTIONS), 0);
  const declared = Object.entries(timeLimits);
  const ofMembers = PER_MEMBER * (accounts.members?.replicas.length ?? 0);
  const needed = demandOf(services) + PER_DECLARED_ACCOUNT * declared.length + RESERVED.most + ofMembers;
  const maxConnections =
    Number(settingNumber(settings['max_connections'] ?? '')) ||
    Math.min(Math.max(needed, MAX_CONNECTIONS), MOST_CONNECTIONS);
  const reserved = Math.min(Math.max(Math.floor(maxConnections / 5), RESERVED.least), RESERVED.most);
  const available = maxConnections - reserved - ofMembers;
  // MariaDB takes a limit of 0 for none. A desktop client opens several connections, so declared accounts are served first.
  const each = Math.max(1, Math.min(PER_DECLARED_ACCOUNT, Math.floor(available / 4 / declared.length)));
  const ofServices = available - each * declared.length;
  const shareOf = (users: readonly string[]): number =>
    Math.max(1, Math.floor((ofServices * demandOf(users)) / demandOf(services)));
  const { database: main } = accounts;
  const byMigrator = Map.groupBy(
    services.filter((user) => migrators.includes(user)),
    (user) => migratorOf(policy.access?.byUser[user]?.[0] ?? main, main),
  );
  const limits: [string, AccountLimit][] = [
    ...services.map((user): [string, AccountLimit] => [
      user,
      { connections: shareOf([user]), services: [user] },
    ]),
    ...declared.map(([user, timeLimit]): [string, AccountLimit] => [
      user,
      { connections: each, timeLimit, services: [] },
    ]),
  ];
  // These services share their account with migrations, the ledger and shells. The rest of the reserve stays the administrator's.
  for (const [migrator, users] of byMigrator) {
    const connections = shareOf(users) + Math.max(1, Math.floor(reserved / 2 / byMigrator.size));
    limits.push([migrator, { connections, services: users }]);
  }
  // A connection that spreads reads stands in for one on the primary, and closes when it is idle. So it gets no share of its own.
  const ofSpreading = limits
    .filter(([, limit]) => limit.services.some((user) => spreading.includes(user)))
    .map(([user, { connections }]): [string, AccountLimit] => [
      spreadUser(user),
      { connections, services: [] },
    ]);
  return { maxConnections, limits: Object.fromEntries([...limits, ...ofSpreading]) };
}
