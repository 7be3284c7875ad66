/** Cross-field validation of the database, and of what needs one: migrations, the ledger and backups. Pure. */
import { isBucket, vendorOf } from '@holdfast/backup/options';
import { isMap } from '@holdfast/base';
import { isFreeDatabaseName } from '@holdfast/mariadb/options';
import { defaultDatabaseName } from '../names.ts';
import { database as databaseSchema } from '../schema/database-schema.ts';
import { placementShape } from '../schema/placement-schema.ts';
import { servicesOf, type AppDraft } from './draft.ts';
import { refusedSettings } from './refused-settings.ts';
import { expectedValue, refused, unknownService, wrongValue, type RuleFinding } from './rule-findings.ts';

type DatabaseDraft = NonNullable<AppDraft['database']>;

const SEVERAL_SERVER_KEYS = [
  'instances',
  'withoutReplicas',
  'staleReads',
  'failoverTimeout',
  'verify',
  'zones',
] as const;

/** The keys that apply only to a server that Holdfast manages. */
const MANAGED_SERVER_KEYS: readonly (keyof DatabaseDraft)[] = [
  ...SEVERAL_SERVER_KEYS,
  'writers',
  'primaryWait',
  'queryStatistics',
  'name',
  'memory',
  'settings',
  'accounts',
  'hostNames',
  'hostPort',
  'logins',
  'initialData',
  'maxStorage',
  'upgradeTo',
  'image',
  'storage',
  'storageClass',
  'existingSecret',
  'resources',
  ...(Object.keys(placementShape) as (keyof typeof placementShape)[]),
];

export function databaseFindings(file: AppDraft): RuleFinding[] {
  return [...checkDatabase(file), ...checkMigrations(file), ...checkLedger(file), ...checkBackup(file)];
}

function checkDatabase(file: AppDraft): RuleFinding[] {
  const database = file.database ?? {};
  const { topology } = database;
  if (typeof topology !== 'string') return [];
  if (topology === 'external') return checkExternal(database);
  const one = 'topology single is one server; several need topology replication or galera';
  return [
    ...(topology === 'single' ? refused(database, ['database'], SEVERAL_SERVER_KEYS, one) : []),
    ...(topology === 'galera'
      ? checkGalera(database)
      : refused(database, ['database'], ['writers'], 'only topology galera has it')),
    ...refused(database, ['database'], ['url', 'replicas'], 'only topology external has it'),
    ...checkZones(database),
    ...checkDefaultName(file),
    ...checkAccountNames(file),
    ...checkMaxStorage(database),
    ...refusedSettings(database),
  ];
}

function checkExternal(database: DatabaseDraft): RuleFinding[] {
  const why = 'Holdfast does not manage the server with topology external';
  const findings = refused(database, ['database'], MANAGED_SERVER_KEYS, why);
  if (database.url !== undefined) return findings;
  const expected = 'the source of the URL, for example url: { from: DATABASE_URL }';
  return [...findings, wrongValue(['database', 'url'], 'missing', expected)];
}

/** Galera needs a majority, so an even number of servers tolerates no more failures than one fewer. */
function checkGalera(database: DatabaseDraft): RuleFinding[] {
  const why = 'only topology replication has it; a Galera cluster takes writes while it has a majority';
  const findings = refused(database, ['database'], ['withoutReplicas'], why);
  const { instances } = database;
  if (typeof instances !== 'number' || instances % 2 === 1) return findings;
  const expected = 'an odd number of servers with topology galera: 3, 5, 7 or 9';
  const reason =
    instances === 2
      ? 'with 2, neither could continue without the other'
      : `${instances} tolerate no more failures than ${instances - 1}`;
  const message = `expected ${expected}; ${reason}`;
  return [...findings, { path: ['database', 'instances'], part: 'value', message, expected }];
}

function checkZones({ zones, instances = 3 }: DatabaseDraft): RuleFinding[] {
  if (typeof zones !== 'number' || typeof instances !== 'number' || zones <= instances) return [];
  return [expectedValue(['database', 'zones'], `at most ${instances} zones, one for each server`)];
}

/** Without `database.name` the application's name is used, which might be that of a system database. */
function checkDefaultName({ name, database }: AppDraft): RuleFinding[] {
  if (typeof name !== 'string' || database?.name !== undefined) return [];
  if (isFreeDatabaseName(defaultDatabaseName(name))) return [];
  const expected = `a name other than ${defaultDatabaseName(name)}, which is a system database`;
  return [wrongValue(['database', 'name'], 'missing', expected)];
}

/** `--login NAME` must name one account. */
function checkAccountNames({ services, database }: AppDraft): RuleFinding[] {
  const taken = ['migrator', ...Object.keys(services ?? {})];
  const why = '--login uses this name for a service or the migrator; choose another name';
  return refused(database?.accounts, ['database', 'accounts'], taken, why);
}

function checkMaxStorage({ storage, maxStorage }: DatabaseDraft): RuleFinding[] {
  const initial = databaseSchema.shape.storage.safeParse(storage).data ?? 0;
  const most = databaseSchema.shape.maxStorage.safeParse(maxStorage).data ?? Infinity;
  if (most >= initial) return [];
  const expected = 'at least the size of database.storage, which is 10Gi by default';
  return [expectedValue(['database', 'maxStorage'], expected)];
}

function missingDatabase(key: 'migrations' | 'ledger'): RuleFinding {
  const expected = 'a database beside it, for example database: { topology: single }';
  return { path: [key], part: 'key', message: `there is no database; expected ${expected}`, expected };
}

function checkMigrations({ migrations, database, services }: AppDraft): RuleFinding[] {
  if (migrations === undefined || migrations === null) return [];
  if (database === undefined) return [missingDatabase('migrations')];
  return checkMigrationKeys(migrations, ['migrations'], Object.keys(services ?? {}));
}

/** @param names those of the services */
export function checkMigrationKeys(
  migrations: Partial<Record<'path' | 'run' | 'service' | 'timeout', unknown>>,
  path: readonly ['migrations'] | readonly ['database', 'additional', string, 'migrations'],
  names: readonly string[],
): RuleFinding[] {
  const { run, service } = migrations;
  if (run === undefined)
    return refused(migrations, path, ['service', 'timeout'], 'it applies only to migrations.run');
  return [
    ...refused(migrations, path, ['path'], 'migrations.run replaces migration files'),
    ...(typeof service !== 'string' || names.includes(service)
      ? []
      : [unknownService([...path, 'service'], service, names)]),
  ];
}

/** The service name `ledger` and the variable LEDGER_URL are reserved only if the file has a ledger. */
function checkLedger(file: AppDraft): RuleFinding[] {
  if (!isMap(file.ledger)) return [];
  const reserved = 'this name is reserved for the ledger; choose another name';
  const why = 'with a ledger, Holdfast sets it for every service';
  return [
    ...(file.database === undefined ? [missingDatabase('ledger')] : []),
    ...refused(file.services, ['services'], ['ledger'], reserved),
    ...servicesOf(file).flatMap(([name, { env }]) =>
      refused(env, ['services', name, 'env'], ['LEDGER_URL'], why),
    ),
  ];
}

/** The service name `backup` is reserved only if the file has backups. */
function checkBackup(file: AppDraft): RuleFinding[] {
  const { backup, database, services } = file;
  if (typeof backup?.to !== 'string') return [];
  const topology = database?.topology;
  const why =
    topology === undefined
      ? 'there is no database, and volumes are backed up only together with one'
      : "Holdfast does not manage an external server; use its provider's backups";
  const reserved = 'this name is reserved for the backup process; choose another name';
  const hasVolumes = servicesOf(file).some(([, { volumes }]) => volumes !== undefined);
  const bucketKeys = ['endpoint', 'secret', 'proxy', 'ca', 'serviceAccountAnnotations'] as const;
  return [
    ...(topology === undefined || topology === 'external' ? refused(file, [], ['backup'], why) : []),
    ...refused(services, ['services'], ['backup'], reserved),
    ...(hasVolumes ? [] : refused(backup, ['backup'], ['snapshots'], 'no service has volumes')),
    ...(vendorOf(backup.to) === 's3'
      ? []
      : refused(backup, ['backup'], ['region'], 'it applies only to s3://')),
    ...(isBucket(backup.to)
      ? refused(backup, ['backup'], ['storage', 'storageClass'], 'only a folder has a volume')
      : refused(backup, ['backup'], bucketKeys, 'it applies only to a bucket')),
  ];
}
