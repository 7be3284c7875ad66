/**
 * What the keys of a file must agree on: routes and references name what exists, a least number is not
 * above the greatest, a database has the keys of its topology. It reads the plain data, not the parsed
 * file, so that these findings come together with those of the schema; what the schema refuses anyway
 * is passed over.
 */
import type { Finding } from './finding.ts';
import { nearestName } from '../base/nearest-name.ts';
import { entriesOf, isMap, keysOf, valueAt } from '../base/raw-value.ts';
import { isFreeDatabaseName } from './database-schema.ts';

/** Findings about the data of a file, in no order. */
export function disagreements(data: unknown): Finding[] {
  return [
    ...aboutNames(data),
    ...aboutRoutes(data),
    ...aboutWorkers(data),
    ...aboutInstances(data),
    ...aboutLoad(data),
    ...aboutHandOver(data),
    ...aboutWarmUp(data),
    ...aboutRouter(data),
    ...aboutDatabase(data),
    ...aboutMigrations(data),
    ...aboutLedger(data),
  ];
}

/** "unknown service" with the nearest one; shared with the references between services. */
export function unknownService(path: readonly string[], wrong: string, services: readonly string[]): Finding {
  const nearest = nearestName(wrong, services);
  const expected = `one of the services ${services.join(', ')}`;
  const hint = nearest === undefined ? `expected ${expected}` : `did you mean "${nearest}"?`;
  const message = `there is no service ${JSON.stringify(wrong)}; ${hint}`;
  return { path, part: 'value', message, expected, ...(nearest === undefined ? {} : { nearest }) };
}

/**
 * Objects of a cluster are called APP-SERVICE and what Kubernetes and Holdfast add to it: `-owners`, or for
 * a pod `-` and 10 characters of its set, `-` and 5 of its own. A name has at most 63 characters (RFC 1123).
 */
export const LONGEST_NAMES = 45;

function aboutNames(data: unknown): Finding[] {
  const app = valueAt(data, 'name');
  if (typeof app !== 'string') return [];
  return keysOf(valueAt(data, 'services'))
    .filter((service) => app.length + service.length > LONGEST_NAMES)
    .map((service) => {
      const expected = `at most ${LONGEST_NAMES} characters`;
      const message =
        `this name and that of the application have ${app.length + service.length} characters together; ` +
        `expected ${expected}, since objects of a cluster are called by both`;
      return { path: ['services', service], part: 'key', message, expected };
    });
}

function aboutRoutes(data: unknown): Finding[] {
  const services = keysOf(valueAt(data, 'services'));
  const routes = valueAt(data, 'routes');
  const listening = services.filter((name) => !isWorker(data, name));
  if (routes === undefined && listening.length > 1) return [missingRoutes(listening)];
  return entriesOf(routes).flatMap(([path, service]) => {
    if (typeof service !== 'string' || listening.includes(service)) return [];
    const place = ['routes', path];
    return [
      services.includes(service) ? routeToWorker(place, service) : unknownService(place, service, services),
    ];
  });
}

function isWorker(data: unknown, service: string): boolean {
  return valueAt(data, 'services', service, 'port') === 'none';
}

function routeToWorker(path: readonly string[], service: string): Finding {
  const expected = 'a service that listens';
  return { path, part: 'value', message: `${service} has port: none, so no request can go there`, expected };
}

function aboutWorkers(data: unknown): Finding[] {
  const why = 'nobody asks a service with port: none';
  return keysOf(valueAt(data, 'services'))
    .filter((name) => isWorker(data, name))
    .flatMap((name) => refused(data, ['services', name], ['health', 'stateful'], why));
}

function missingRoutes(services: readonly string[]): Finding {
  const [first = '', ...others] = services;
  const example = [...others.map((name) => `/${name}: ${name}`), `/: ${first}`].join(', ');
  const expected = 'a map from a path to the name of a service';
  const message = `missing; with several services say which gets which path, for example routes: { ${example} }`;
  return { path: ['routes'], part: 'value', message, expected };
}

function aboutInstances(data: unknown): Finding[] {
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

function aboutLoad(data: unknown): Finding[] {
  const ofStateful = 'the instances of a stateful service keep users: let it follow sessions or requests';
  return entriesOf(valueAt(data, 'services')).flatMap(([name, service]) => {
    const path = ['services', name, 'instances'];
    return [
      ...(valueAt(service, 'stateful') === undefined
        ? refused(data, path, ['sessions'], 'only a stateful service has sessions')
        : refused(data, path, ['cpu', 'memory'], ofStateful)),
      ...(['cpu', 'memory'].some((key) => valueAt(service, 'instances', key) !== undefined)
        ? refused(data, path, ['requests'], 'the number follows cpu and memory, or requests')
        : []),
      ...(valueAt(service, 'port') === 'none' ? refused(data, path, ['requests'], 'a worker gets none') : []),
    ];
  });
}

/** With hand-over a table follows from the one before; the other kinds follow from the instances alone. */
function aboutHandOver(data: unknown): Finding[] {
  return entriesOf(valueAt(data, 'services')).flatMap(([name, service]) => {
    const table = valueAt(service, 'stateful', 'table') ?? 'steady';
    if (valueAt(service, 'stateful', 'handoff') !== true || table === 'steady') return [];
    const message = 'expected steady: with handoff a few slots move at a time, which no other table allows';
    const path = ['services', name, 'stateful', 'table'];
    return [{ path, part: 'value' as const, message, expected: 'steady', nearest: 'steady' }];
  });
}

/** It is made of weights: with hand-over slots move one after the other anyway, and other tables would move more. */
function aboutWarmUp(data: unknown): Finding[] {
  return entriesOf(valueAt(data, 'services')).flatMap(([name, service]) => {
    const table = valueAt(service, 'stateful', 'table') ?? 'steady';
    const handsOver = valueAt(service, 'stateful', 'handoff') === true;
    if (!handsOver && table === 'steady') return [];
    const why = handsOver
      ? 'with handoff sessions come slot by slot'
      : 'only the table steady moves so few users';
    return refused(data, ['services', name, 'stateful'], ['warmup'], why);
  });
}

function aboutRouter(data: unknown): Finding[] {
  const service = valueAt(data, 'router', 'service') ?? 'ClusterIP';
  if (service !== 'ClusterIP') return [];
  const why = 'a ClusterIP has no port on the nodes';
  return [
    ...refused(data, ['router'], ['nodePort', 'externalTrafficPolicy'], why),
    ...refused(data, ['router', 'tls'], ['nodePort'], why),
  ];
}

function aboutDatabase(data: unknown): Finding[] {
  const topology = valueAt(data, 'database', 'topology');
  if (topology === 'external') return aboutExternal(data);
  if (topology !== 'single' && topology !== 'replication' && topology !== 'galera') return [];
  const one = 'topology single is one server; several need topology replication or galera';
  return [
    ...(topology === 'single' ? refused(data, ['database'], OF_SEVERAL_SERVERS, one) : []),
    ...(topology === 'galera' ? aboutGalera(data) : []),
    ...refused(data, ['database'], ['url', 'replicas'], 'only topology external has it'),
    ...aboutDefaultName(data),
  ];
}

/** More than half of the servers have to be there: an even number bears no more failures than one server less. */
function aboutGalera(data: unknown): Finding[] {
  const why =
    'only topology replication has it; a Galera cluster goes on while most of its servers are there';
  const findings = refused(data, ['database'], ['withoutReplicas'], why);
  const instances = valueAt(data, 'database', 'instances');
  if (typeof instances !== 'number' || instances % 2 === 1) return findings;
  const expected = 'an odd number of servers with topology galera: 3, 5, 7 or 9';
  const reason =
    instances === 2
      ? 'with 2 neither could go on without the other'
      : `${instances} bear no more failures than ${instances - 1}`;
  const message = `expected ${expected}; ${reason}`;
  return [...findings, { path: ['database', 'instances'], part: 'value', message, expected }];
}

const OF_SEVERAL_SERVERS = ['instances', 'withoutReplicas', 'failoverTimeout'];

/** Keys of a server that Holdfast runs. */
const OF_OWN_SERVER = [
  ...OF_SEVERAL_SERVERS,
  'name',
  'memory',
  'storage',
  'storageClass',
  'existingSecret',
  'resources',
];

function aboutExternal(data: unknown): Finding[] {
  const why = 'with topology external the server is your own';
  const findings = refused(data, ['database'], OF_OWN_SERVER, why);
  if (valueAt(data, 'database', 'url') !== undefined) return findings;
  const expected = 'the source of the URL, for example url: { from: DATABASE_URL }';
  return [
    ...findings,
    { path: ['database', 'url'], part: 'value', message: `missing; expected ${expected}`, expected },
  ];
}

/** A finding for each of `keys` that stands in the map at `path`. */
function refused(data: unknown, path: readonly string[], keys: readonly string[], why: string): Finding[] {
  return keys
    .filter((key) => valueAt(data, ...path, key) !== undefined)
    .map((key) => ({
      path: [...path, key],
      part: 'key',
      message: `remove it: ${why}`,
      expected: 'no such key',
    }));
}

/** Without `database.name` the application's name is taken, which may be one of the server's own databases. */
function aboutDefaultName(data: unknown): Finding[] {
  const name = valueAt(data, 'name');
  if (typeof name !== 'string' || valueAt(data, 'database', 'name') !== undefined) return [];
  if (isFreeDatabaseName(defaultDatabaseName(name))) return [];
  const expected = `another name than ${defaultDatabaseName(name)}, which the server itself has`;
  return [{ path: ['database', 'name'], part: 'value', message: `missing; expected ${expected}`, expected }];
}

/** The database's name when the file gives none: hyphens would need quoting in SQL. */
export function defaultDatabaseName(appName: string): string {
  return appName.replaceAll('-', '_');
}

function aboutMigrationCommand(
  data: unknown,
  { run, service }: Readonly<Record<string, unknown>>,
): Finding[] {
  const services = keysOf(valueAt(data, 'services'));
  const path = ['migrations'];
  if (run === undefined)
    return refused(data, path, ['service', 'timeout'], 'it is about the command of migrations.run');
  return [
    ...refused(data, path, ['path'], 'the command of migrations.run migrates, not files'),
    ...(typeof service !== 'string' || services.includes(service)
      ? []
      : [unknownService([...path, 'service'], service, services)]),
  ];
}

function aboutMigrations(data: unknown): Finding[] {
  const migrations = valueAt(data, 'migrations');
  if (!isMap(migrations)) return [];
  if (valueAt(data, 'database') !== undefined) return aboutMigrationCommand(data, migrations);
  const expected = 'a database beside it, for example database: { topology: single }';
  return [
    { path: ['migrations'], part: 'key', message: `there is no database; expected ${expected}`, expected },
  ];
}

/** A file without a ledger may use its words for something else. */
function aboutLedger(data: unknown): Finding[] {
  if (!isMap(valueAt(data, 'ledger'))) return [];
  const expected = 'a database beside it, for example database: { topology: single }';
  const missing: Finding = {
    path: ['ledger'],
    part: 'key',
    message: `there is no database; expected ${expected}`,
    expected,
  };
  const why = 'with a ledger Holdfast gives it to every service';
  return [
    ...(valueAt(data, 'database') === undefined ? [missing] : []),
    ...refused(data, ['services'], ['ledger'], 'the ledger is called so; choose another name'),
    ...keysOf(valueAt(data, 'services')).flatMap((service) =>
      refused(data, ['services', service, 'env'], ['LEDGER_URL'], why),
    ),
  ];
}
