/** What a production installation should have, and the values that give it that. Pure. */
import { isBucket } from '@holdfast/backup/options';
import { listed } from '@holdfast/base/text';
import type { Finding } from '@holdfast/client';
import type { App, ManagedDatabase, Service, SpecPath } from '@holdfast/spec';

/** A value and the path of its key in the file. */
export type Setting = readonly [path: SpecPath, value: unknown];

export interface ChecklistItem extends Finding {
  readonly settings?: readonly Setting[];
}

export interface Installation {
  readonly isCluster: boolean;
  /** The flags that select it in a command, with a leading space. */
  readonly flags: string;
}

const WEEKLY = '0 5 * * 0';
const FAILOVER_TIMEOUT: Setting = [['database', 'failoverTimeout'], '5s'];

/** An item that lacks something is not `ok`, unless that is a matter of judgement, which makes it a warning. */
export function productionChecklist(app: App, installation: Installation): ChecklistItem[] {
  const database = app.database?.topology === 'external' ? undefined : app.database;
  return [
    ...instances(app, installation),
    ...(database === undefined ? [] : [topology(database, installation), ...backups(app, installation)]),
    ...(installation.isCluster ? [requests(app, database), ...ofClusterDatabase(database)] : []),
    ...(app.routes.length === 0 ? [] : [tls(app, installation)]),
    notifications(app, installation),
    ...(app.testing
      ? [lacks('testing', 'load tests and drills run without asking', [[['testing'], false]])]
      : []),
  ];
}

function has(check: string, found: string): ChecklistItem {
  return { check, ok: true, found };
}

function lacks(check: string, found: string, settings: readonly Setting[], remedy?: string): ChecklistItem {
  return { check, ok: false, found, settings, ...(remedy !== undefined && { remedy }) };
}

function advice(item: ChecklistItem): ChecklistItem {
  return { ...item, ok: true, warning: true };
}

/** No user waits for a worker. A service that must not run twice, or is no web server, has its own reasons for one instance. */
function instances({ services, router }: App, { isCluster }: Installation): ChecklistItem[] {
  const alone = services.filter(({ instances: { min }, isWorker }) => min < 2 && isWorker !== true);
  const mayRunTwice = ({ strategy, isTcp, volumes = {} }: Service): boolean =>
    strategy !== 'recreate' && isTcp !== true && Object.keys(volumes).length === 0;
  const fixable = alone.filter(mayRunTwice);
  const others = alone.filter((one) => !mayRunTwice(one));
  const settings = fixable.flatMap(({ name, instances: { max } }): Setting[] => [
    [['services', name, 'instances', 'min'], 2],
    ...(max < 2 ? [[['services', name, 'instances', 'max'], 2] as const] : []),
  ]);
  const names = fixable.map(({ name }) => name);
  if (isCluster && router.instances < 2) {
    settings.push([['router', 'instances'], 2]);
    names.push('the router');
  }
  const outage = (of: readonly string[]): string => `one instance of ${listed(of)}, so a crash is an outage`;
  const items = [
    ...(names.length === 0 ? [] : [lacks('instances', outage(names), settings)]),
    ...(others.length === 0
      ? []
      : [
          advice(
            lacks(
              'instances',
              outage(others.map(({ name }) => name)),
              [],
              'raise instances.min if two of them can run side by side',
            ),
          ),
        ]),
  ];
  return items.length > 0 ? items : [has('instances', 'at least 2 of everything that serves requests')];
}

function topology(database: ManagedDatabase, { isCluster, flags }: Installation): ChecklistItem {
  const check = 'database';
  if (database.topology === 'single') {
    const item = lacks(
      check,
      'one server, so each restart is an outage',
      [[['database', 'topology'], 'replication'], ...(isCluster ? [FAILOVER_TIMEOUT] : [])],
      `check the tables first: holdfast migrate check-tables --topology replication${flags}`,
    );
    // On a machine, several servers still share its disk and its power.
    return isCluster ? item : advice(item);
  }
  if (database.instances < 3)
    return lacks(check, '2 servers, so no other can acknowledge writes while one is down', [
      [['database', 'instances'], 3],
    ]);
  return has(check, `${database.topology} with ${database.instances} servers`);
}

function backups({ name, backup }: App, { isCluster, flags }: Installation): ChecklistItem[] {
  const secret = `${name}-backup-store`;
  const bucket = { to: `s3://your-bucket/${name}`, secret };
  const credentials = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'].map(
    (key) => `holdfast secret set ${secret} ${key}${flags}`,
  );
  const remedy = `write your own bucket, and set its credentials: ${credentials.join('; ')}`;
  if (backup === undefined)
    return [
      lacks(
        'backup',
        'none, so a lost disk or a wrong DELETE is final',
        [[['backup'], { ...bucket, verify: WEEKLY }]],
        remedy,
      ),
    ];
  const ofFolder = (['storage', 'storageClass'] as const).filter((key) => backup[key] !== undefined);
  const first = ofFolder.map((key) => `remove backup.${key}, `).join('');
  const where = isCluster
    ? 'a volume, which is lost with the cluster'
    : 'a folder, which is lost with this machine unless it is mounted from another';
  return [
    isBucket(backup.to)
      ? has('backup', backup.to)
      : lacks(
          'backup',
          `${backup.to} is ${where}`,
          (Object.keys(bucket) as (keyof typeof bucket)[]).map((key) => [['backup', key], bucket[key]]),
          first + remedy,
        ),
    backup.verify === undefined
      ? lacks('backup verification', 'no restore is ever tried', [[['backup', 'verify'], WEEKLY]])
      : has('backup verification', backup.verify),
  ];
}

/** The CPU request is a pod's share of a busy node. A database that gets less than its clients misses its heartbeats there. */
function requests({ services }: App, database: ManagedDatabase | undefined): ChecklistItem {
  const settings = services.flatMap(({ name, resources: { cpu, memory, limits } = {} }): Setting[] => {
    const at = ['services', name, 'resources'] as const;
    return [
      ...(cpu === undefined ? [[[...at, 'cpu'], `${Math.min(250, limits?.cpu ?? 250)}m`] as const] : []),
      ...(memory === undefined
        ? [
            [
              [...at, 'memory'],
              `${Math.min(512, Math.floor((limits?.memory ?? Infinity) / 2 ** 20))}Mi`,
            ] as const,
          ]
        : []),
    ];
  });
  if (database !== undefined && database.resources?.cpu === undefined) {
    const cpu = Math.max(500, ...services.map(({ resources }) => resources?.cpu ?? 0));
    settings.push([
      ['database', 'resources', 'cpu'],
      `${Math.min(cpu, database.resources?.limits?.cpu ?? cpu)}m`,
    ]);
  }
  if (settings.length === 0) return has('resources', 'every service and the database have requests');
  const names = new Set(
    settings.map(([[top, name]]) => (top === 'database' ? 'the database' : (name ?? ''))),
  );
  return lacks(
    'resources',
    `no requests for ${listed([...names])}, so a busy node starves them`,
    settings,
    'adjust these values to what you measure; the memory is also the limit',
  );
}

function ofClusterDatabase(database: ManagedDatabase | undefined): ChecklistItem[] {
  if (database === undefined) return [];
  const gibibytes = (bytes: number): string => `${Math.min(Math.ceil(bytes / 2 ** 30), 65_536)}Gi`;
  const { maxStorage, storage, failoverTimeout, topology: kind } = database;
  return [
    maxStorage === undefined
      ? advice(
          lacks(
            'disk growth',
            'writes stop when the volume is full',
            [[['database', 'maxStorage'], gibibytes(10 * storage)]],
            'this needs a storage class that allows expansion',
          ),
        )
      : has('disk growth', `up to ${gibibytes(maxStorage)}`),
    ...(kind === 'single' || failoverTimeout !== undefined
      ? []
      : [
          advice(
            lacks(
              'failover timeout',
              'the default of 2s suits nodes that are never overloaded',
              [FAILOVER_TIMEOUT],
              'a longer one avoids needless failovers, and delays real ones',
            ),
          ),
        ]),
  ];
}

/** A machine ignores the Ingress and the Gateway, and a cluster ignores `acme`. */
function terminatesTls({ tls: own, ingress = {} }: App['router'], isCluster: boolean): string | undefined {
  if ((isCluster ? own?.secret : own) !== undefined) return 'at the router';
  return isCluster && [ingress.tls, ingress.issuer, ingress.clusterIssuer].some(Boolean)
    ? 'at the Ingress'
    : undefined;
}

function tls({ name, router }: App, { isCluster, flags }: Installation): ChecklistItem {
  const { ingress, gateway, trustedProxies } = router;
  const where = terminatesTls(router, isCluster);
  if (where !== undefined) return has('TLS', where);
  if ((isCluster && gateway !== undefined) || trustedProxies?.[0] !== undefined)
    return advice(lacks('TLS', 'left to the proxy or Gateway in front, which was not checked', []));
  const secret = `${name}-tls`;
  const path: SpecPath =
    isCluster && ingress !== undefined ? ['router', 'ingress', 'tls'] : ['router', 'tls', 'secret'];
  const commands = ['tls.crt', 'tls.key'].map(
    (key) => `holdfast secret set ${secret} ${key}${flags} < ${key}`,
  );
  const store = `store the certificate: ${commands.join('; ')}`;
  return lacks('TLS', 'none, so passwords and cookies travel in clear text', [[path, secret]], store);
}

function notifications({ name, notify }: App, { flags }: Installation): ChecklistItem {
  const secret = `${name}-notify`;
  const missing = (['webhook', 'heartbeat'] as const).filter((key) => notify?.[key] === undefined);
  if (missing.length === 0) return has('notifications', 'a webhook and a heartbeat');
  const found = missing.includes('webhook')
    ? 'nobody is told when something fails'
    : 'no heartbeat, so nobody is told when everything is down';
  const commands = missing.map((key) => `holdfast secret set ${secret} ${key}${flags}`);
  return lacks(
    'notifications',
    found,
    missing.map((key) => [['notify', key], { secret, key }]),
    `store each URL: ${commands.join('; ')}`,
  );
}
