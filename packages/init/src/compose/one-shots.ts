/** Finds the containers that run once, and turns those that prepare the database into `migrations`. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { valueAt } from '@holdfast/base';
import { pointsAt } from './database-use.ts';
import { flywayOf } from './flyway-settings.ts';
import { textsOf } from './kept-services.ts';
import { isFlyway } from './known-images.ts';
import { referencesIn } from './references.ts';
import { hasPlaceholder } from './project/placeholder.ts';
import { pointedValue } from './translate-addresses.ts';
import { withoutSecrets } from './translate-environment.ts';
import { translateFlyway } from './translate-flyway.ts';
import { commandWords, shellLine } from './translate-process.ts';
import type { Keys, KeptService, Migrations, ServiceContext } from './translation.ts';

const MIGRATES = /migrat|flyway|liquibase|alembic|db[: ](upgrade|prepare)/i;
const TASK =
  /(\b|_)(seed(s|er)?|fixtures|loaddata|import|restore|(?<=\.)sql|init|setup|install(er)?|chown|collectstatic|composer|phpunit|pytest)(\b|_)/i;
/** It follows the container's name. */
const SQL_CLIENT = /^\S+ (mysql|mariadb)(-?dump)?(\s|$)/;
const KEEPS_RUNNING =
  /serve|work|queue|consume|watch|cron|schedul|daemon|start|fpm|foreground|corn\b|\bdev\b|\btail\b|\bdone\b|infinity/i;
const REPLACES_DATA =
  /fresh|reset|drop|wipe|flush|truncate|rollback|restore|\.sql\b|\bdown\b|seed|fixtures|loaddata|schema:load|data-loss/i;

const USES_OTHER_DATABASE = 'left out, because it runs once and uses another database';

function ownCommand({ source: { entrypoint = [], command = [] } }: KeptService): string {
  return [...entrypoint, ...command].join(' ').trim();
}

function isAwaited({ composeName }: KeptService, services: readonly KeptService[]): boolean {
  return services.some(
    ({ source }) => valueAt(source.depends_on, composeName, 'condition') === 'service_completed_successfully',
  );
}

/** Unless another service awaits its end, only its name and its last command tell such a container from a worker. */
export function runsOnce(service: KeptService, services: readonly KeptService[]): boolean {
  if (isAwaited(service, services) || isFlyway(service.image)) return true;
  const { restart = 'no', ports = [], expose = [] } = service.source;
  if (/always|unless/.test(restart) || ports.length + expose.length > 0 || service.isServer) return false;
  if (
    services.some(
      (other) =>
        other !== service && textsOf(other).some((text) => referencesIn(text, service.hosts).length > 0),
    )
  )
    return false;
  const text = `${service.composeName} ${ownCommand(service)
    .replace(/(&&|;|\n)\s*echo [^;&\n]*$/, '')
    .replace(/^.*(&&|;|\n)(?=.)/s, '')}`;
  return [MIGRATES, TASK, SQL_CLIENT].some((pattern) => pattern.test(text)) && !KEEPS_RUNNING.test(text);
}

/** A database has either files or a command, and Flyway's files come first. */
export function translateOneShots(
  tasks: readonly ServiceContext[],
  contexts: readonly ServiceContext[],
): Migrations {
  const files = new Map<string, Keys>();
  for (const task of inStartOrder(tasks)) {
    const flyway = flywayOf(task.service, task.facts);
    if (flyway === undefined) continue;
    const [main = ''] = task.databases.managed.keys();
    const [name = main] = namedBy(task);
    if (usesOtherServer(task) || !namedBy(task).every((one) => task.databases.managed.has(one)))
      task.note('', USES_OTHER_DATABASE);
    else if (files.has(name))
      task.note(
        '',
        `left out, because a database has one folder of migrations; move its files into \`${keyOf(name, task)}.path\``,
      );
    else {
      const migrations = translateFlyway(flyway, keyOf(name, task), task);
      if (migrations !== undefined) files.set(name, migrations);
    }
  }
  return new Map([...files, ...translateCommands(tasks, contexts, files)]);
}

/** The commands of a database run in one service, which gets the secrets that they need. */
function translateCommands(
  tasks: readonly ServiceContext[],
  contexts: readonly ServiceContext[],
  files: Migrations,
): Migrations {
  const chosen = new Map<string, { readonly host: ServiceContext; readonly lines: string[] }>();
  const all = [...tasks, ...contexts].map(({ service }) => service);
  for (const task of inStartOrder(tasks).filter(({ service }) => !isFlyway(service.image))) {
    const { host, name, hasImage } = placeOf(task, [
      ...[...chosen.values()].map((one) => one.host),
      ...contexts,
    ]);
    const key = keyOf(name, task);
    const isTaken = files.has(name) || (chosen.get(name)?.host ?? host) !== host;
    const reason =
      whyNoMigration(task, isAwaited(task.service, all)) ?? (isTaken ? `\`${key}\` is taken` : undefined);
    // In a service with another first database, the same command would reach that one, so `holdfast run` is no advice for it.
    const isElsewhere =
      host === undefined ? hasImage : reason !== undefined && name !== (host.reached[0] ?? name);
    if (usesOtherServer(task) || isElsewhere) task.note('', USES_OTHER_DATABASE);
    else if (host === undefined)
      task.note(
        '',
        `left out, because it runs once and exits, and no service has its image, user and mounts; run it yourself, or see \`${key}\``,
      );
    else if (reason === undefined) {
      chosen
        .getOrInsert(name, { host, lines: [] })
        .lines.push(lineOf({ ...task, reached: host.reached }, host));
      task.note(
        '',
        `runs once, so it became \`${key}.run\` of ${host.service.name}, which runs before the services of each release start`,
      );
    } else
      task.note(
        '',
        `left out, because it runs once and ${reason}; to run it: holdfast run ${host.service.name} --context . -- COMMAND`,
      );
  }
  return new Map(
    [...chosen].map(([name, { host, lines }]) => [
      name,
      { run: lines.join(' && '), service: host.service.name },
    ]),
  );
}

/** Finds the service that can run a task's command, and the database that it works on. */
function placeOf(
  task: ServiceContext,
  contexts: readonly ServiceContext[],
): { host: ServiceContext | undefined; name: string; hasImage: boolean } {
  const named = namedBy(task);
  const hosts = contexts.filter(({ service }) => canRun(service, task.service));
  const fitting = hosts.filter(({ reached }) => named.every((name) => reached.includes(name)));
  const host = fitting.find(({ reached }) => reached[0] === task.reached[0]) ?? fitting[0];
  const [name = ''] = [...named, ...(host?.reached ?? []), ...task.reached];
  return { host, name, hasImage: hosts.length > 0 };
}

function namedBy({ service, databases }: ServiceContext): readonly string[] {
  return databases.usedBy.get(service) ?? [];
}

/** Returns the place of a database's migrations in `holdfast.yaml`. */
function keyOf(name: string, { databases: { managed } }: ServiceContext): string {
  return [...managed.keys()].indexOf(name) > 0 ? `database.additional.${name}.migrations` : 'migrations';
}

function inStartOrder(tasks: readonly ServiceContext[]): ServiceContext[] {
  const isFree = ({ service }: ServiceContext): boolean =>
    tasks.every((other) => valueAt(service.source.depends_on, other.service.composeName) === undefined);
  const first = tasks.find(isFree) ?? tasks[0];
  return first === undefined ? [] : [first, ...inStartOrder(tasks.filter((task) => task !== first))];
}

function canRun({ source: host }: KeptService, { source: task }: KeptService): boolean {
  const hasImage =
    task.build === undefined ? task.image === host.image : isDeepStrictEqual(task.build, host.build);
  const mounts = ({ volumes = [], secrets = [], configs = [] }: KeptService['source']): object[] => [
    ...volumes,
    ...secrets,
    ...configs,
  ];
  return (
    hasImage &&
    task.user === host.user &&
    mounts(task).every((mount) => mounts(host).some((other) => isDeepStrictEqual(mount, other)))
  );
}

function whyNoMigration({ service, database }: ServiceContext, awaited: boolean): string | undefined {
  const text = `${service.composeName} ${ownCommand(service)}`;
  if (REPLACES_DATA.test(text)) return 'may replace data';
  if (database === undefined || !(awaited || MIGRATES.test(text))) return 'is no migration';
  return ownCommand(service) === '' ? 'has no command of its own' : undefined;
}

function usesOtherServer({ service, services }: ServiceContext): boolean {
  const others = services.filter(({ isServer, isDatabase }) => isServer && !isDatabase);
  return others.some((server) => Object.values(service.variables).some((value) => pointsAt(value, server)));
}

function lineOf(task: ServiceContext, host: ServiceContext): string {
  const { variables, source, image } = task.service;
  const assignments = Object.entries(variables)
    .filter(([name, value]) => /^\w+$/.test(name) && host.service.variables[name] !== value)
    .map(
      ([name, value]) =>
        `${name}=${shellLine([withoutSecrets(name, pointedValue(name, value, task), task)], host)} `,
    );
  const entrypoint = source.entrypoint === undefined ? (image.Entrypoint ?? []) : [];
  const line = `${assignments.join('')}${shellLine([...entrypoint, ...commandWords(task)], host)}`;
  const folder = source.working_dir ?? '';
  return folder === '' || hasPlaceholder(folder) ? line : `(cd ${shellLine([folder], host)} && ${line})`;
}
