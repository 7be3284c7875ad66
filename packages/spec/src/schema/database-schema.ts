/** The schemas of `database` and `ledger`. */
import * as z from 'zod';
import { isApplicationDatabase, isFreeDatabaseName } from '@holdfast/mariadb/options';
import type { SettingInFile } from '../database-settings.ts';
import { additionalMigrations } from './migrations-schema.ts';
import { placementShape } from './placement-schema.ts';
import { resources } from './resources-schema.ts';
import {
  cronScheduleOrNever,
  durationWithin,
  filePath,
  group,
  hostNames,
  imageName,
  label,
  listOf,
  mapOf,
  objectName,
  size,
  sizeWithin,
  text,
  wholeNumber,
} from './schema-terms.ts';
import { replicasSource, secretKey, secretName, urlSource } from './value-source.ts';

const settingName = text("the name of one of MariaDB's system variables, such as max_connections", {
  pattern: /^[A-Za-z][A-Za-z0-9_-]*$/,
  longest: 64,
});

/** YAML has already rounded an integer beyond 2^53. */
const settingValue = z
  .unknown()
  .refine(
    (value): value is SettingInFile =>
      typeof value === 'string'
        ? /^\P{Cc}{0,2000}$/u.test(value)
        : typeof value === 'boolean' ||
          (typeof value === 'number' && Math.abs(value) <= Number.MAX_SAFE_INTEGER),
    {
      error:
        'one line of at most 2000 characters, true or false, or a number (in quotes if it has over 15 digits)',
    },
  )
  .meta({
    type: ['string', 'number', 'boolean'],
    description: "The variable's value, as in an option file.",
  });

/** The servers' start-up SQL lists them all on one line, whose length MariaDB limits. */
const MOST_ADDITIONAL = 30;

const DATABASE_NAME = /^[A-Za-z0-9_][A-Za-z0-9_-]*$/;

/** A list that names some of the application's databases. */
export const databaseNames = listOf(
  text('the name of a database', { pattern: DATABASE_NAME, longest: 64 }).describe(
    'The name of one database.',
  ),
  '[accounts]',
  MOST_ADDITIONAL + 1,
).min(1, { error: 'at least one database' });

const initialData = listOf(filePath.describe('One file, which may be compressed.'), '[./init.sql]', 200)
  .optional()
  .describe('SQL files that `up` and `deploy` import into a new database, in this order.');

const additionalName = text('a name of at most 40 letters, digits, _ and - that begins with a letter', {
  pattern: /^[A-Za-z][A-Za-z0-9_-]*$/,
  longest: 40,
}).refine(isApplicationDatabase, { error: 'another name, because MariaDB or Holdfast uses this one' });

const additional = group('migrations, initialData and url', {
  migrations: additionalMigrations
    .optional()
    .describe('Its schema migrations, like those of the main database.'),
  initialData,
  url: urlSource.optional(),
}).describe('One additional database.');

const account = group('access, timeLimit and databases', {
  access: z
    .enum(['read', 'write'], { error: 'read or write' })
    .describe('Whether the account only reads, or also inserts, updates and deletes rows.'),
  timeLimit: durationWithin('1s', '24h', '5m')
    .prefault('5m')
    .describe('How long one of its statements may run before the server aborts it.'),
  databases: databaseNames.optional().describe('The databases that it reaches, by default the main one.'),
}).describe('One account.');

const login = group('secret, key and databases', {
  secret: secretName.optional().describe('The Secret with the password. Without one, the password is empty.'),
  key: secretKey.optional().describe('The key inside that Secret.'),
  databases: databaseNames
    .optional()
    .describe('Only the services with one of these databases get the login. By default, all do.'),
})
  .refine(({ secret, key }) => (secret === undefined) === (key === undefined), {
    error: 'both secret and key, or {} for an empty password',
  })
  .describe('One login.');

export const database = group('topology and more', {
  topology: z
    .enum(['single', 'replication', 'galera', 'external'], {
      error: 'single, replication, galera or external',
    })
    .describe(
      'One managed MariaDB server, a primary with replicas, a Galera cluster, or a server that you manage.',
    ),
  instances: z
    .int({ error: 'a whole number from 2 to 9' })
    .min(2, { error: 'a whole number from 2 to 9' })
    .max(9, { error: 'a whole number from 2 to 9' })
    .optional()
    .describe('The number of servers for replication or galera, by default 3.'),
  zones: wholeNumber(2, 9)
    .optional()
    .describe('Over how many zones the servers must spread on Kubernetes. By default that is a preference.'),
  withoutReplicas: z
    .enum(['wait', 'write'], { error: 'wait or write' })
    .optional()
    .describe(
      'Whether writes wait (the default) or commit on the primary alone when no replica can acknowledge them.',
    ),
  writers: z
    .enum(['one', 'all'], { error: 'one or all' })
    .optional()
    .describe('Whether one Galera server takes all writes (the default), or every server accepts them.'),
  staleReads: z
    .boolean({ error: 'true or false' })
    .optional()
    .describe('Whether reads at `DATABASE_READ_URL` may miss recent writes, which by default they wait for.'),
  failoverTimeout: durationWithin('1s', '60s', '2s')
    .optional()
    .describe('How long the primary may be unresponsive before a failover, by default 2s.'),
  primaryWait: durationWithin('1s', '1h', '30s')
    .optional()
    .describe('How long a statement waits in the SQL proxy while there is no primary, by default 30s.'),
  queryStatistics: z
    .boolean({ error: 'true or false' })
    .optional()
    .describe('Whether the SQL proxy counts statements for `holdfast database queries`. By default it does.'),
  verify: cronScheduleOrNever('a cron schedule in UTC such as "0 3 * * 0", or never')
    .optional()
    .describe(
      'When all servers are compared, as a cron schedule in UTC or never. By default, Sundays at 03:00.',
    ),
  name: text('a name of at most 64 letters, digits, _ and -, other than a system database', {
    pattern: DATABASE_NAME,
    longest: 64,
  })
    .refine(isFreeDatabaseName, { error: 'another name, because this one is a system database' })
    .optional()
    .describe('The database name, by default the application name with _ instead of -.'),
  additional: mapOf(additionalName, additional, {
    error: 'a map of databases, such as { accounts: {} }',
    most: MOST_ADDITIONAL,
  })
    .optional()
    .describe('Further databases on the same servers, by name. A service reaches those in its `databases`.'),
  memory: size('8Mi', '1024Gi', '128Mi').describe('The size of the InnoDB buffer pool.'),
  settings: mapOf(settingName, settingValue, {
    error: 'a map of MariaDB variables, such as { max_connections: 1000 }',
  })
    .optional()
    .describe("MariaDB's system variables, such as max_allowed_packet: 64M."),
  accounts: mapOf(label, account, {
    error: 'a map of accounts, such as { analyst: { access: read } }',
    most: 50,
  })
    .optional()
    .describe('Accounts for people and tools, by name.'),
  hostNames: hostNames
    .optional()
    .describe(
      "The names that lead to each pod's SQL proxy on Kubernetes, such as the one in the application's code.",
    ),
  hostPort: wholeNumber(1_024, 65_535).optional().describe('The port of `hostNames`, by default 3306.'),
  logins: mapOf(
    text('a user name such as root', { pattern: /^[!-~]+$/, longest: 80 }).refine(
      (name) => !name.startsWith('holdfast'),
      { error: 'a name that does not begin with holdfast' },
    ),
    login,
    {
      error: 'a map from a user to its password, such as root: { secret: shop, key: ROOT_PASSWORD }',
      most: 10,
    },
  )
    .optional()
    .describe(
      "Further logins that each pod's SQL proxy accepts on Kubernetes. They get the service's own account.",
    ),
  initialData,
  upgradeTo: text('a MariaDB series in quotes, such as "12.3"', { pattern: /^\d+\.\d+$/, longest: 10 })
    .optional()
    .describe('The newer MariaDB series that may start on existing data, and convert it.'),
  image: imageName
    .optional()
    .describe(
      "The servers' image on Kubernetes, which determines the MariaDB version. By default Holdfast's own.",
    ),
  storage: size('256Mi', '65536Gi', '10Gi').describe('The size of each volume on Kubernetes.'),
  maxStorage: sizeWithin('256Mi', '65536Gi', '100Gi')
    .optional()
    .describe('The size up to which the volumes grow by themselves on Kubernetes. By default they do not.'),
  storageClass: objectName('the name of a storage class')
    .optional()
    .describe("The storage class on Kubernetes, by default the cluster's."),
  existingSecret: objectName('the name of a secret')
    .optional()
    .describe('Your own Kubernetes Secret with one password per account, instead of generated ones.'),
  resources: resources.optional().describe('The Kubernetes resources of each server.'),
  ...placementShape,
  url: urlSource.optional(),
  replicas: replicasSource.optional(),
});

export const ledger = group('store', {
  store: z
    .enum(['database'], { error: 'database' })
    .describe("Where the logs are stored, which is always the application's database."),
});
