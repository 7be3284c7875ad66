/**
 * Cross-field validation of `holdfast.yaml`: routes name existing services, `min` does not exceed `max`, and a database
 * has only the keys of its topology. It reads the raw data, so that these findings are reported together with the
 * schema's. Values that the schema rejects anyway are skipped. Pure.
 */
import { isBucket, vendorOf } from '@holdfast/backup/options';
import { entriesOf, isMap, keysOf, valueAt } from '@holdfast/base';
import { nearestName } from '@holdfast/base/text';
import { isFreeDatabaseName } from '@holdfast/mariadb/options';
import { database as databaseSchema } from '../schema/database-schema.ts';
import { placementShape } from '../schema/placement-schema.ts';
import type { ValidationFinding } from './finding.ts';
import { refusedSettings } from './refused-settings.ts';

/** Returns the findings in no particular order. */
export function crossFieldFindings(data: unknown): ValidationFinding[] {
  return [
    ...checkNames(data),
    ...checkRoutes(data),
    ...checkWorkers(data),
    ...checkInstances(data),
    ...checkLoad(data),
    ...checkHandoff(data),
    ...checkWarmUp(data),
    ...checkRouter(data),
    ...checkDatabase(data),
    ...checkMigrations(data),
    ...checkLedger(data),
    ...checkBackup(data),
  ];
}

/** Returns the finding for an unknown service, with the nearest name as a suggestion. */
export function unknownService(
  path: readonly string[],
  wrong: string,
  services: readonly string[],
): ValidationFinding {
  const nearest = nearestName(wrong, services);
  const expected = `one of the services ${services.join(', ')}`;
  const hint = nearest === undefined ? `expected ${expected}` : `did you mean "${nearest}"?`;
  const message = `there is no service ${JSON.stringify(wrong)}; ${hint}`;
  return { path, part: 'value', message, expected, ...(nearest === undefined ? {} : { nearest }) };
}

/**
 * The limit for an application's name plus a service's. Kubernetes objects are named APP-SERVICE plus a suffix, of
 * which a pod's is the longest (17 characters), and a name has at most 63 characters (RFC 1123).
 */
export const MAX_COMBINED_NAME_LENGTH = 45;

function checkNames(data: unknown): ValidationFinding[] {
  const app = valueAt(data, 'name');
  if (typeof app !== 'string') return [];
  return keysOf(valueAt(data, 'services'))
    .filter((service) => app.length + service.length > MAX_COMBINED_NAME_LENGTH)
    .map((service) => {
      const expected = `at most ${MAX_COMBINED_NAME_LENGTH} characters`;
      const message =
        `this name and the application's name have ${app.length + service.length} characters together; ` +
        `expected ${expected}, because Kubernetes object names contain both`;
      return { path: ['services', service], part: 'key', message, expected };
    });
}

function checkRoutes(data: unknown): ValidationFinding[] {
  const services = keysOf(valueAt(data, 'services'));
  const routes = valueAt(data, 'routes');
  const listening = services.filter((name) => whyNotRouted(data, name) === undefined);
  if (routes === undefined && listening.length > 1) return [missingRoutes(listening)];
  return entriesOf(routes).flatMap(([path, service]) => {
    if (typeof service !== 'string' || listening.includes(service)) return [];
    const place = ['routes', path];
    return [
      services.includes(service)
        ? routeToUnrouted(place, service, whyNotRouted(data, service))
        : unknownService(place, service, services),
    ];
  });
}

function isWorker(data: unknown, service: string): boolean {
  return valueAt(data, 'services', service, 'port') === 'none';
}

function whyNotRouted(data: unknown, service: string): string | undefined {
  if (isWorker(data, service)) return 'port: none';
  return valueAt(data, 'services', service, 'protocol') === 'tcp' ? 'protocol: tcp' : undefined;
}

function routeToUnrouted(path: readonly string[], service: string, key = ''): ValidationFinding {
  const expected = 'a service that listens';
  return {
    path,
    part: 'value',
    message: `${service} has ${key}, so it cannot receive requests`,
    expected,
  };
}

function checkWorkers(data: unknown): ValidationFinding[] {
  const why = 'a service with port: none receives no requests';
  return keysOf(valueAt(data, 'services'))
    .filter((name) => isWorker(data, name))
    .flatMap((name) => {
      const hasCommand = valueAt(data, 'services', name, 'health', 'command') !== undefined;
      return refused(data, ['services', name], [...(hasCommand ? [] : ['health']), 'stateful'], why);
    });
}

function missingRoutes(services: readonly string[]): ValidationFinding {
  const [first = '', ...others] = services;
  const example = [...others.map((name) => `/${name}: ${name}`), `/: ${first}`].join(', ');
  const expected = 'a map from a path to the name of a service';
  const message = `missing; with several services say which gets which path, for example routes: { ${example} }`;
  return { path: ['routes'], part: 'value', message, expected };
}

function checkInstances(data: unknown): ValidationFinding[] {
  return entriesOf(valueAt(data, 'services')).flatMap(([name, service]) => {
    const min = valueAt(service, 'instances', 'min') ?? 2;
    const max = valueAt(service, 'instances', 'max');
    if (typeof min !== 'number' || typeof max !== 'number' || max < 1 || min <= max) return [];
    const least =
      valueAt(service, 'instances', 'min') === undefined ? `${min}, the default of min` : `min, ${min}`;
    const message = `${max} is less than ${least}`;
    const path = ['services', name, 'instances', 'max'];
    return [{ path, part: 'value' as const, message, expected: `at least ${min}` }];
  });
}

function checkLoad(data: unknown): ValidationFinding[] {
  const ofStateful =
    'users stick to the instances of a stateful service, so scale it by sessions or requests';
  return entriesOf(valueAt(data, 'services')).flatMap(([name, service]) => {
    const path = ['services', name, 'instances'];
    return [
      ...(valueAt(service, 'stateful') === undefined
        ? refused(data, path, ['sessions'], 'only a stateful service has sessions')
        : refused(data, path, ['cpu', 'memory'], ofStateful)),
      ...(['cpu', 'memory'].some((key) => valueAt(service, 'instances', key) !== undefined)
        ? refused(data, path, ['requests'], 'autoscaling uses either cpu and memory, or requests')
        : []),
      ...(valueAt(service, 'port') === 'none'
        ? refused(data, path, ['requests'], 'a worker receives no requests')
        : []),
      ...(valueAt(service, 'protocol') === 'tcp'
        ? refused(data, path, ['requests'], 'only HTTP requests are counted')
        : []),
    ];
  });
}

/** Handoff derives each table from the previous one, which only `steady` can do. */
function checkHandoff(data: unknown): ValidationFinding[] {
  return entriesOf(valueAt(data, 'services')).flatMap(([name, service]) => {
    const table = valueAt(service, 'stateful', 'table') ?? 'steady';
    if (valueAt(service, 'stateful', 'handoff') !== true || table === 'steady') return [];
    const message = 'expected steady: handoff moves a few slots at a time, which no other table allows';
    const path = ['services', name, 'stateful', 'table'];
    return [{ path, part: 'value' as const, message, expected: 'steady', nearest: 'steady' }];
  });
}

/**
 * Warm-up changes weights in steps. Handoff already moves slots gradually, and the other tables would move too many.
 */
function checkWarmUp(data: unknown): ValidationFinding[] {
  return entriesOf(valueAt(data, 'services')).flatMap(([name, service]) => {
    const table = valueAt(service, 'stateful', 'table') ?? 'steady';
    const usesHandoff = valueAt(service, 'stateful', 'handoff') === true;
    if (!usesHandoff && table === 'steady') return [];
    const why = usesHandoff
      ? 'with handoff, sessions already arrive gradually'
      : 'warmup needs the steady table';
    return refused(data, ['services', name, 'stateful'], ['warmup'], why);
  });
}

function checkRouter(data: unknown): ValidationFinding[] {
  const service = valueAt(data, 'router', 'service') ?? 'ClusterIP';
  if (service !== 'ClusterIP') return [];
  const why = 'a ClusterIP has no port on the nodes';
  return [
    ...refused(data, ['router'], ['nodePort', 'externalTrafficPolicy'], why),
    ...refused(data, ['router', 'tls'], ['nodePort'], why),
  ];
}

function checkDatabase(data: unknown): ValidationFinding[] {
  const topology = valueAt(data, 'database', 'topology');
  if (topology === 'external') return checkExternal(data);
  if (topology !== 'single' && topology !== 'replication' && topology !== 'galera') return [];
  const one = 'topology single is one server; several need topology replication or galera';
  return [
    ...(topology === 'single' ? refused(data, ['database'], SEVERAL_SERVER_KEYS, one) : []),
    ...(topology === 'galera'
      ? checkGalera(data)
      : refused(data, ['database'], ['writers'], 'only topology galera has it')),
    ...refused(data, ['database'], ['url', 'replicas'], 'only topology external has it'),
    ...checkZones(data),
    ...checkDefaultName(data),
    ...checkAccountNames(data),
    ...checkMaxStorage(data),
    ...refusedSettings(data),
  ];
}

/** `--login NAME` must name one account. */
function checkAccountNames(data: unknown): ValidationFinding[] {
  const taken = ['migrator', ...entriesOf(valueAt(data, 'services')).map(([name]) => name)];
  const why = '--login uses this name for a service or the migrator; choose another name';
  return refused(data, ['database', 'accounts'], taken, why);
}

function checkMaxStorage(data: unknown): ValidationFinding[] {
  const { storage, maxStorage } = databaseSchema.shape;
  const initial = storage.safeParse(valueAt(data, 'database', 'storage')).data ?? 0;
  const most = maxStorage.safeParse(valueAt(data, 'database', 'maxStorage')).data ?? Infinity;
  if (most >= initial) return [];
  const expected = 'at least the size of database.storage, which is 10Gi by default';
  return [{ path: ['database', 'maxStorage'], part: 'value', message: `expected ${expected}`, expected }];
}

function checkZones(data: unknown): ValidationFinding[] {
  const [zones, instances = 3] = ['zones', 'instances'].map((key) => valueAt(data, 'database', key));
  if (typeof zones !== 'number' || typeof instances !== 'number' || zones <= instances) return [];
  const expected = `at most ${instances} zones, one for each server`;
  return [{ path: ['database', 'zones'], part: 'value', message: `expected ${expected}`, expected }];
}

/** Galera needs a majority, so an even number of servers tolerates no more failures than one fewer. */
function checkGalera(data: unknown): ValidationFinding[] {
  const why = 'only topology replication has it; a Galera cluster takes writes while it has a majority';
  const findings = refused(data, ['database'], ['withoutReplicas'], why);
  const instances = valueAt(data, 'database', 'instances');
  if (typeof instances !== 'number' || instances % 2 === 1) return findings;
  const expected = 'an odd number of servers with topology galera: 3, 5, 7 or 9';
  const reason =
    instances === 2
      ? 'with 2, neither could continue without the other'
      : `${instances} tolerate no more failures than ${instances - 1}`;
  const message = `expected ${expected}; ${reason}`;
  return [...findings, { path: ['database', 'instances'], part: 'value', message, expected }];
}

const SEVERAL_SERVER_KEYS = ['instances', 'withoutReplicas', 'failoverTimeout', 'verify', 'zones'];

/** The keys that apply only to a server that Holdfast manages. */
const MANAGED_SERVER_KEYS = [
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
  ...Object.keys(placementShape),
];

function checkExternal(data: unknown): ValidationFinding[] {
  const why = 'Holdfast does not manage the server with topology external';
  const findings = refused(data, ['database'], MANAGED_SERVER_KEYS, why);
  if (valueAt(data, 'database', 'url') !== undefined) return findings;
  const expected = 'the source of the URL, for example url: { from: DATABASE_URL }';
  return [
    ...findings,
    { path: ['database', 'url'], part: 'value', message: `missing; expected ${expected}`, expected },
  ];
}

/** Returns a finding for each of `keys` that is present in the map at `path`. */
export function refused(
  data: unknown,
  path: readonly string[],
  keys: readonly string[],
  why: string,
): ValidationFinding[] {
  return keys
    .filter((key) => valueAt(data, ...path, key) !== undefined)
    .map((key) => ({
      path: [...path, key],
      part: 'key',
      message: `remove it: ${why}`,
      expected: 'no such key',
    }));
}

/** Without `database.name` the application's name is used, which might be that of a system database. */
function checkDefaultName(data: unknown): ValidationFinding[] {
  const name = valueAt(data, 'name');
  if (typeof name !== 'string' || valueAt(data, 'database', 'name') !== undefined) return [];
  if (isFreeDatabaseName(defaultDatabaseName(name))) return [];
  const expected = `a name other than ${defaultDatabaseName(name)}, which is a system database`;
  return [{ path: ['database', 'name'], part: 'value', message: `missing; expected ${expected}`, expected }];
}

/** Returns the default database name. Hyphens are replaced, because they would need quoting in SQL. */
export function defaultDatabaseName(appName: string): string {
  return appName.replaceAll('-', '_');
}

function checkMigrationCommand(
  data: unknown,
  { run, service }: Readonly<Record<string, unknown>>,
): ValidationFinding[] {
  const services = keysOf(valueAt(data, 'services'));
  const path = ['migrations'];
  if (run === undefined)
    return refused(data, path, ['service', 'timeout'], 'it applies only to migrations.run');
  return [
    ...refused(data, path, ['path'], 'migrations.run replaces migration files'),
    ...(typeof service !== 'string' || services.includes(service)
      ? []
      : [unknownService([...path, 'service'], service, services)]),
  ];
}

function checkMigrations(data: unknown): ValidationFinding[] {
  const migrations = valueAt(data, 'migrations');
  if (!isMap(migrations)) return [];
  if (valueAt(data, 'database') !== undefined) return checkMigrationCommand(data, migrations);
  const expected = 'a database beside it, for example database: { topology: single }';
  return [
    { path: ['migrations'], part: 'key', message: `there is no database; expected ${expected}`, expected },
  ];
}

/** The service name `ledger` and the variable LEDGER_URL are reserved only if the file has a ledger. */
function checkLedger(data: unknown): ValidationFinding[] {
  if (!isMap(valueAt(data, 'ledger'))) return [];
  const expected = 'a database beside it, for example database: { topology: single }';
  const missing: ValidationFinding = {
    path: ['ledger'],
    part: 'key',
    message: `there is no database; expected ${expected}`,
    expected,
  };
  const why = 'with a ledger, Holdfast sets it for every service';
  return [
    ...(valueAt(data, 'database') === undefined ? [missing] : []),
    ...refused(data, ['services'], ['ledger'], 'this name is reserved for the ledger; choose another name'),
    ...keysOf(valueAt(data, 'services')).flatMap((service) =>
      refused(data, ['services', service, 'env'], ['LEDGER_URL'], why),
    ),
  ];
}

/** The service name `backup` is reserved only if the file has backups. */
function checkBackup(data: unknown): ValidationFinding[] {
  const to = valueAt(data, 'backup', 'to');
  if (typeof to !== 'string') return [];
  const topology = valueAt(data, 'database', 'topology');
  const why =
    topology === undefined
      ? 'there is no database, and volumes are backed up only together with one'
      : "Holdfast does not manage an external server; use its provider's backups";
  return [
    ...(topology === undefined || topology === 'external' ? refused(data, [], ['backup'], why) : []),
    ...refused(
      data,
      ['services'],
      ['backup'],
      'this name is reserved for the backup process; choose another name',
    ),
    ...(entriesOf(valueAt(data, 'services')).some(([, service]) => valueAt(service, 'volumes') !== undefined)
      ? []
      : refused(data, ['backup'], ['snapshots'], 'no service has volumes')),
    ...(vendorOf(to) === 's3' ? [] : refused(data, ['backup'], ['region'], 'it applies only to s3://')),
    ...(isBucket(to)
      ? refused(data, ['backup'], ['storage', 'storageClass'], 'only a folder has a volume')
      : refused(
          data,
          ['backup'],
          ['endpoint', 'secret', 'proxy', 'ca', 'serviceAccountAnnotations'],
          'it applies only to a bucket',
        )),
  ];
}
