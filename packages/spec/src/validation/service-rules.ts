/**
 * The rules for a service's process, health checks, ports, mounts and dependencies. They read the model, so they run only
 * after the schema has passed. Pure.
 */
import type { App, Resources, Service } from '../model.ts';
import { HEALTH_PORT_NAME } from '../to-service.ts';
import { hasSqlProxy, SQL_PROXY_PORTS, STATEFUL_PORTS, USUAL_DATABASE_PORT } from '../service-access.ts';
import { portsOf } from '../service-variables.ts';
import { hasOwnVolumes } from '../volumes.ts';
import type { ServiceSpec, AppSpec } from '../schema/app-schema.ts';
import { refused, unknownService, wrongValue, type KeyPath, type RuleFinding } from './rule-findings.ts';
import { templateFindings } from './template-rules.ts';
import { canSplitUsers } from '../listening-services.ts';

/** @param spec the file as it was written, which shows whether a value of the model is only a default */
export function serviceFindings(app: App, spec: AppSpec): RuleFinding[] {
  const database = app.database?.topology === 'external' ? undefined : app.database;
  const hostPort = database?.hostNames === undefined ? [] : [database.hostPort ?? USUAL_DATABASE_PORT];
  return [
    ...app.services.flatMap((service) => {
      const written = spec.services[service.name] ?? {};
      return [
        ...checkProcess(service, written),
        ...checkAccess(service, written),
        ...checkSpreading(app, service, written),
        ...checkHealth(service, written),
        ...checkStateful(service, written),
        ...checkAddressKey(app, service, written),
        ...(hasSqlProxy(app, service)
          ? checkTakenPorts(
              service,
              written,
              [...Object.values(SQL_PROXY_PORTS), ...hostPort],
              'for its SQL proxy',
            )
          : []),
        ...checkRollout(app, service, written),
        ...checkPorts(app, service),
        ...checkNames(app, service, written),
        ...checkMounts(service),
        ...checkSharing(app, service, written),
        ...checkDependencies(app, service),
        ...checkLimits(service.resources, pathOf(service)),
        ...templateFindings(app, service),
      ];
    }),
    ...checkLimits(database?.resources, ['database']),
    ...checkLimits(app.router.resources, ['router']),
  ];
}

function pathOf<const Below extends KeyPath<ServiceSpec>>(
  { name }: Service,
  ...below: Below
): readonly ['services', string, ...Below] {
  return ['services', name, ...below];
}

function checkProcess(service: Service, written: ServiceSpec): RuleFinding[] {
  const { user, runAsRoot, isWorker, instances } = service;
  const inPlace =
    'instances with their own volumes are replaced one at a time, each stopping before its successor starts';
  return [
    ...(user?.uid === 0 && runAsRoot !== true
      ? [wrongValue(pathOf(service, 'user'), 'user 0 is root', 'another user, or runAsRoot: true beside it')]
      : []),
    ...(isWorker
      ? refused(written, pathOf(service), ['protocol'], 'a service with port: none has no main port')
      : []),
    ...(hasOwnVolumes(service) && instances.max > 1
      ? refused(written, pathOf(service), ['strategy'], inPlace)
      : []),
  ];
}

function checkAccess({ name, databaseAccount, changesSchema }: Service, written: ServiceSpec): RuleFinding[] {
  if (databaseAccount !== false) return [];
  const keys: (keyof ServiceSpec)[] = changesSchema
    ? ['databaseVariables', 'changesSchema']
    : ['databaseVariables'];
  return refused(written, ['services', name], keys, 'the service has databaseAccount: false');
}

function checkSpreading(app: App, service: Service, written: ServiceSpec): RuleFinding[] {
  const obstacle = service.spreadReads === true ? whyNoSpreading(app, service) : undefined;
  return obstacle === undefined ? [] : refused(written, pathOf(service), ['spreadReads'], obstacle);
}

/** A single server is no obstacle, so that one file can serve for development and production. */
function whyNoSpreading(app: App, service: Service): string | undefined {
  const { database } = app;
  if (database === undefined || database.topology === 'external')
    return 'it needs a database that Holdfast runs';
  if (!hasSqlProxy(app, service))
    return 'it needs a database account and the SQL proxy (databaseAccount, databaseProxy)';
  return database.isMultiPrimary === true
    ? 'with database.writers: all, the sessions already use all servers'
    : undefined;
}

function checkHealth(service: Service, written: ServiceSpec): RuleFinding[] {
  const path = pathOf(service, 'health');
  const { check, live } = service.health;
  if (service.isWorker)
    return refused(
      written.health,
      path,
      ['ready', 'live', 'port', 'tcp', 'headers'],
      'a service with port: none can only be checked by a command',
    );
  const portFindings = checkHealthPort(service, written);
  if (check === undefined) return portFindings;
  const probesMainPort = service.health.portName === undefined;
  const why = `the readiness check is a ${check.kind === 'tcp' ? 'TCP connection' : 'command'}`;
  return [
    ...portFindings,
    ...refused(written.health, path, ['ready'], why),
    ...(live === undefined ? refused(written.health, path, ['headers'], why) : []),
    ...(check.kind === 'tcp' ? [] : refused(written.health, path, ['tcp'], why)),
    ...(service.isTcp && probesMainPort
      ? refused(written.health, path, ['live'], 'a tcp service does not answer HTTP')
      : []),
    ...(service.isHttp2 && probesMainPort
      ? refused(written.health, path, ['live'], 'probes use HTTP/1.1, and an h2c service does not')
      : []),
  ];
}

function checkHealthPort(service: Service, written: ServiceSpec): RuleFinding[] {
  const { check, live } = service.health;
  const probed = written.health?.port;
  if (check?.kind === 'command' && live === undefined)
    return refused(written.health, pathOf(service, 'health'), ['port'], 'the readiness check is a command');
  if (probed === undefined || portsOf(service).some(({ port }) => port === probed)) return [];
  return [
    wrongValue(
      pathOf(service, 'health', 'port'),
      `ports.${HEALTH_PORT_NAME} is another port`,
      `its number, or a name for ${probed} under ports`,
    ),
  ];
}

function checkStateful(service: Service, written: ServiceSpec): RuleFinding[] {
  if (service.stateful === undefined) return [];
  const overlap = 'sticky sessions need old instances to drain while new ones serve, which';
  const reasons = [
    ...(service.isTcp ? ['the router, which keeps sessions sticky, does not know a tcp service'] : []),
    ...(service.strategy === 'recreate' ? [`${overlap} strategy: recreate prevents`] : []),
    ...(hasOwnVolumes(service) ? [`${overlap} a perInstance volume prevents`] : []),
  ];
  return [
    ...(service.isHttp2 && service.stateful.handoff
      ? refused(
          written.stateful,
          pathOf(service, 'stateful'),
          ['handoff'],
          'instances forward requests over HTTP/1.1, which an h2c service does not speak',
        )
      : []),
    ...reasons.flatMap((why) => refused(written, pathOf(service), ['stateful'], why)),
    ...(service.stateful.handoff && service.stateful.affinity === 'preferred'
      ? refused(
          written.stateful,
          pathOf(service, 'stateful'),
          ['affinity'],
          'with handoff, every instance already forwards a user to their session',
        )
      : []),
    ...checkTakenPorts(service, written, [STATEFUL_PORTS.drain], 'in the pods of a stateful service'),
    ...(service.stateful.handoff
      ? checkTakenPorts(service, written, [STATEFUL_PORTS.sessions], 'for session handoff')
      : []),
  ];
}

/** Kubernetes otherwise gives each connection the address of whichever node it arrives at. */
function checkAddressKey({ router }: App, service: Service, written: ServiceSpec): RuleFinding[] {
  const hidesAddresses = router.service !== 'ClusterIP' && router.externalTrafficPolicy === undefined;
  if (written.stateful?.key.address !== true || !hidesAddresses || router.trustedProxies !== undefined)
    return [];
  return [
    wrongValue(
      pathOf(service, 'stateful', 'key', 'address'),
      `behind a ${router.service}, the routers see the nodes' addresses instead of the clients'`,
      'router.externalTrafficPolicy: Local beside it',
    ),
  ];
}

function checkNames({ services, database }: App, service: Service, written: ServiceSpec): RuleFinding[] {
  const others = [
    ...services.filter((other) => other !== service),
    database?.topology === 'external' ? undefined : database,
  ];
  const taken = service.hostNames?.find((name) => others.some((other) => other?.hostNames?.includes(name)));
  // A generated value is a key of a Secret, and a file on a machine.
  const badlyNamed = Object.entries(service.env).filter(
    ([name, { kind }]) => kind === 'generate' && !/^\w[\w.-]*$/.test(name),
  );
  return [
    ...(service.isWorker
      ? refused(written, pathOf(service), ['publish'], 'a service with port: none has no main port')
      : []),
    ...(portsOf(service).length === 0
      ? refused(written, pathOf(service), ['hostNames'], 'the service has no port')
      : []),
    ...(taken === undefined
      ? []
      : [wrongValue(pathOf(service, 'hostNames'), `${taken} also names something else`, 'each name once')]),
    ...badlyNamed.map(([name]) =>
      wrongValue(
        pathOf(service, 'env', name),
        'a generated value cannot have this name',
        'letters, digits, _, - and .',
      ),
    ),
  ];
}

function checkTakenPorts(
  service: Service,
  written: ServiceSpec,
  taken: readonly number[],
  use: string,
): RuleFinding[] {
  const pathOfNamed = (name: string): RuleFinding['path'] =>
    written.ports?.[name] === undefined
      ? pathOf(service, 'health', 'port')
      : pathOf(service, 'ports', name, 'port');
  return portsOf(service)
    .filter(({ port }) => taken.includes(port))
    .map(({ port, name, isMain }) =>
      wrongValue(
        isMain ? pathOf(service, 'port') : pathOfNamed(name),
        `Holdfast uses port ${port} ${use}`,
        'another port',
      ),
    );
}

function checkRollout({ services }: App, service: Service, written: ServiceSpec): RuleFinding[] {
  if (service.rollout === undefined) return [];
  const refuse = (why: string): RuleFinding[] => refused(written, pathOf(service), ['rollout'], why);
  if (!canSplitUsers(service))
    return refuse(
      'a canary needs an HTTP service whose versions run side by side, without strategy: recreate or a perInstance volume',
    );
  if (services.some(({ name }) => name === `${service.name}-canary`))
    return refuse(`its canary would have the name of the service ${service.name}-canary`);
  const { steps, pauseAt } = service.rollout;
  const path = pathOf(service, 'rollout');
  return [
    ...(steps.every((share, index) => share > (steps[index - 1] ?? -1))
      ? []
      : [
          wrongValue(
            [...path, 'steps'],
            'users would go back to the old version',
            'ascending steps, such as [10, 50]',
          ),
        ]),
    ...pauseAt
      .filter((share) => !steps.includes(share))
      .map((share) =>
        wrongValue([...path, 'pauseAt'], `there is no step ${share}`, `one of ${steps.join(', ')}`),
      ),
    ...(service.stateful === undefined
      ? []
      : refused(written.rollout, path, ['userHeader'], 'stateful.key identifies the user')),
  ];
}

function checkPorts({ services, router }: App, service: Service): RuleFinding[] {
  const own = portsOf(service);
  const published = [
    router.port,
    router.tls?.port,
    ...services.flatMap(portsOf).map(({ publish }) => publish),
  ];
  return own.flatMap(({ name, port, publish, isMain }, index) => [
    ...(own.findIndex((other) => other.port === port) < index
      ? [
          wrongValue(
            pathOf(service, 'ports', name, 'port'),
            `the service already listens on ${port}`,
            'another port',
          ),
        ]
      : []),
    ...(publish !== undefined && published.filter((other) => other === publish).length > 1
      ? [
          wrongValue(
            isMain ? pathOf(service, 'publish') : pathOf(service, 'ports', name, 'publish'),
            `the router or another service also uses ${publish}`,
            'another port',
          ),
        ]
      : []),
  ]);
}

function checkMounts(service: Service): RuleFinding[] {
  const files = Object.keys(service.files ?? {});
  const mounts = [
    ...files.map((path) => ({ path, at: pathOf(service, 'files', path) })),
    ...Object.entries(service.volumes ?? {}).map(([name, { path }]) => ({
      path,
      at: pathOf(service, 'volumes', name, 'path'),
    })),
  ];
  return mounts.flatMap(({ path, at }, index) => {
    const file = files.find((other) => path.startsWith(`${other}/`));
    if (file !== undefined) return [wrongValue(at, `${file} is a file`, 'a path that is not below it')];
    return mounts.findIndex((other) => other.path === path) < index
      ? [wrongValue(at, `${path} is mounted twice`, 'another path')]
      : [];
  });
}

/** Services that use the same name share one volume, so they must agree on what it is. */
function checkSharing({ volumes = [] }: App, service: Service, written: ServiceSpec): RuleFinding[] {
  return volumes
    .filter(({ services }) => services.indexOf(service.name) > 0)
    .flatMap(({ name, services: [first = ''], perInstance, storageClass }) => {
      const path = pathOf(service, 'volumes', name);
      if (perInstance)
        return [
          wrongValue(
            path,
            `${first} has a volume of this name, and a perInstance volume cannot be shared`,
            'another name',
          ),
        ];
      const own = written.volumes?.[name]?.storageClass ?? storageClass;
      return own === storageClass
        ? []
        : [
            wrongValue(
              [...path, 'storageClass'],
              'another service shares this volume',
              `its class, ${storageClass}`,
            ),
          ];
    });
}

function checkDependencies({ services }: App, service: Service): RuleFinding[] {
  const names = services.map(({ name }) => name);
  const path = pathOf(service, 'dependsOn');
  const unknown = (service.dependsOn ?? []).flatMap((name, index) =>
    names.includes(name) ? [] : [unknownService([...path, String(index)], name, names)],
  );
  // A set also visits the entries that are added while it is iterated.
  const reached = new Set(service.dependsOn);
  for (const name of reached)
    for (const next of services.find((other) => other.name === name)?.dependsOn ?? []) reached.add(next);
  if (!reached.has(service.name)) return unknown;
  return [
    ...unknown,
    wrongValue(
      path,
      `${service.name} would wait for itself`,
      'no cycle; a template can use an address without dependsOn',
    ),
  ];
}

function checkLimits(
  resources: Resources | undefined,
  parent: readonly ['database'] | readonly ['router'] | readonly ['services', string],
): RuleFinding[] {
  return (['cpu', 'memory'] as const)
    .filter((key) => (resources?.[key] ?? 0) > (resources?.limits?.[key] ?? Infinity))
    .map((key) =>
      wrongValue(
        [...parent, 'resources', 'limits', key],
        `the limit is below the request, resources.${key}`,
        'at least the request',
      ),
    );
}
