/** Translates one Compose service. Pure. */
import { posix } from 'node:path';
import { defined, entriesOf, valueAt } from '@holdfast/base';
import { unlessEmpty } from '@holdfast/spec/parse';
import { databaseUrlFor } from '../database-url.ts';
import type { FolderFacts, ProgramFacts } from '../folder-facts.ts';
import { hasEmbeddedScheduler, isScheduler, RUNS_ONCE } from '../schedulers.ts';
import { SERVICE_KEYS } from './project/compose-schema.ts';
import { pointsAt } from './database-use.ts';
import { neededServices, textsOf } from './kept-services.ts';
import { sharedSessionKeys, whySessionsAreNotShared } from './shared-sessions.ts';
import { noteCode } from './translate-code.ts';
import { noteNoAccount, translateDatabaseList } from './translate-database-list.ts';
import { translateEnvironment } from './translate-environment.ts';
import { translateHealth } from './translate-health.ts';
import { noteUnknownLogin } from './translate-logins.ts';
import { translateFiles, translateVolumes } from './translate-mounts.ts';
import { translatePorts } from './translate-ports.ts';
import { translateProcess } from './translate-process.ts';
import { noteOtherKeys, type Keys, type KeptService, type ServiceContext } from './translation.ts';

export function translateService(context: ServiceContext, folder: FolderFacts): Keys {
  const { env } = context;
  noteDifferences(context);
  noteCode(context);
  const envFrom = translateEnvironment(context);
  // React's development server exits when its input closes, unless CI is set.
  if (
    context.service.source['stdin_open'] === 'true' &&
    programOf(context.service, folder)?.package?.dependencies.includes('react-scripts')
  )
    env['CI'] ??= { value: 'true' };
  const process = translateProcess(context);
  const health = translateHealth(context);
  const volumes = translateVolumes(context);
  const files = translateFiles(context);
  const needed = neededServices(context.service, context.services);
  const account = translateAccount(context, folder);
  const instances = translateInstances(context, folder, Object.keys(volumes).length > 0);
  const ports = translatePorts(context);
  return {
    ...process,
    ...ports,
    ...('strategy' in instances ? {} : sharedSessionKeys(context.service, ports)),
    ...defined({
      hostNames: hostNamesOf(context),
      health,
      env: unlessEmpty(env),
      envFrom: unlessEmpty(envFrom),
      files: unlessEmpty(files),
      volumes: unlessEmpty(volumes),
      dependsOn: unlessEmpty(needed.flatMap(({ isDatabase, name }) => (isDatabase ? [] : [name]))),
      ...account,
      resources: translateResources(context),
    }),
    ...instances,
  };
}

/** A service that is alone needs its names only if it uses one itself. */
function hostNamesOf({ service, services }: ServiceContext): string[] | undefined {
  const isNamed =
    services.some((other) => other !== service && !other.isDatabase) ||
    textsOf(service).some((text) => pointsAt(text, service));
  return service.ports.length > 0 && isNamed ? [...new Set(service.hosts)] : undefined;
}

/** A service keeps what it had under Compose: a login that may create its own tables, and no variables but its own. */
function translateAccount(context: ServiceContext, folder: FolderFacts): Keys {
  const { database, provided, env, reached } = context;
  if (database === undefined) return {};
  if (reached.length === 0) {
    noteNoAccount(context);
    return { databaseAccount: false };
  }
  const account = {
    ...defined({ databases: translateDatabaseList(context, database) }),
    changesSchema: true,
  };
  noteUnknownLogin(context, database);
  if (![...provided].some((name) => name.startsWith('DATABASE_')))
    return { ...account, databaseVariables: 'none' };
  // The rewritten variables come with Holdfast's DATABASE_URL, which a framework may prefer to them.
  const template = databaseUrlFor(folder);
  if (template !== undefined) env['DATABASE_URL'] ??= { template };
  return account;
}

function noteDifferences({ service: { source, image, ports, isServer }, note }: ServiceContext): void {
  noteOtherKeys(source, SERVICE_KEYS, '', note);
  const { restart = ports.length === 0 ? 'no' : 'always' } = source;
  if (!/always|unless/.test(restart))
    note(
      'restart',
      'Holdfast restarts it whenever it exits; if it should run once, remove it and use `jobs` or `migrations.run`',
    );
  if (isServer)
    note(
      '',
      'is a second MariaDB or MySQL server, so it stays a container, without the backups and failover of `database`',
    );
  if (image.problem !== undefined && image.name !== '')
    note(
      'image',
      `${image.name} may declare a user, ports, volumes, variables or a health check that are missing here: ${image.problem}`,
    );
}

/** Compose runs one container, and stops it before it starts the next. A program with data may depend on both. */
function translateInstances(
  { service, note }: ServiceContext,
  folder: FolderFacts,
  hasVolumes: boolean,
): Keys {
  const min = Number(valueAt(service.source.deploy, 'replicas') ?? service.source.scale ?? 1);
  const schedules = runsScheduler(service);
  if (schedules && min > 1)
    note(
      '',
      `has 1 instance instead of ${min}, because each would repeat the scheduled work; to scale it, move the scheduler to a service of its own`,
    );
  const unshared = whySessionsAreNotShared(service);
  if (unshared !== undefined)
    note(
      '',
      `${min === 1 ? 'has one instance, which stops for each release' : 'its instances may not share their sessions'}, because ${unshared}`,
    );
  const isAlone =
    min === 1 &&
    (hasVolumes || unshared !== undefined || !service.isHttp || buildsScheduler(service, folder));
  return schedules || isAlone ? structuredClone(RUNS_ONCE) : { instances: { min } };
}

function runsScheduler({ composeName, image, source }: KeptService): boolean {
  const { entrypoint = [], command = entrypoint.length > 0 ? [] : (image.Cmd ?? []) } = source;
  return isScheduler(composeName, image.name.split('/').at(-1), ...entrypoint, ...command);
}

function programOf({ source: { build } }: KeptService, folder: FolderFacts): ProgramFacts | undefined {
  if (build === undefined) return undefined;
  const context = posix.relative('.', build.context ?? '.');
  return context === '' ? folder : folder.subfolders.find(({ path }) => path === context);
}

function buildsScheduler(service: KeptService, folder: FolderFacts): boolean {
  const program = programOf(service, folder);
  return program !== undefined && hasEmbeddedScheduler(program);
}

function translateResources({ service: { source }, note }: ServiceContext): Keys | undefined {
  const { deploy = {} } = source;
  noteOtherKeys(deploy, ['replicas', 'resources'], 'deploy', note);
  const amounts = (kind: string, fallback: Keys): Keys => {
    const given: Keys = { ...fallback, ...Object.fromEntries(entriesOf(valueAt(deploy, 'resources', kind))) };
    noteOtherKeys(given, ['cpus', 'memory'], `deploy.resources.${kind}`, note);
    return defined({
      cpu: given['cpus'],
      memory: typeof given['memory'] === 'string' ? toSize(given['memory']) : undefined,
    });
  };
  const limits = unlessEmpty(amounts('limits', { cpus: source.cpus, memory: source.mem_limit }));
  return unlessEmpty({ ...amounts('reservations', {}), ...defined({ limits }) });
}

/** Compose's units are binary, whatever their spelling. */
function toSize(size: string): string {
  const [, amount, unit = ''] = /^([\d.]+)\s*([kmg]?)i?b?$/i.exec(size) ?? [];
  const power = unit === '' ? 0 : 'kmg'.indexOf(unit.toLowerCase()) + 1;
  return amount === undefined ? size : `${Math.ceil(Number(amount) * 1024 ** (power - 2))}Mi`;
}
