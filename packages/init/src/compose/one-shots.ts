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
import type { Keys, KeptService, ServiceContext } from './translation.ts';

const MIGRATES = /migrat|flyway|liquibase|alembic|db[: ](upgrade|prepare)/i;
const TASK =
  /(\b|_)(seed(s|er)?|fixtures|loaddata|import|restore|(?<=\.)sql|init|setup|install(er)?|chown|collectstatic|composer|phpunit|pytest)(\b|_)/i;
/** It follows the container's name. */
const SQL_CLIENT = /^\S+ (mysql|mariadb)(-?dump)?(\s|$)/;
const KEEPS_RUNNING =
  /serve|work|queue|consume|watch|cron|schedul|daemon|start|fpm|foreground|corn\b|\bdev\b|\btail\b|\bdone\b|infinity/i;
const REPLACES_DATA =
  /fresh|reset|drop|wipe|flush|truncate|rollback|restore|\.sql\b|\bdown\b|seed|fixtures|loaddata|schema:load|data-loss/i;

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

/** Returns `migrations`. Files and a command exclude each other, and Flyway's files come first. */
export function translateOneShots(
  tasks: readonly ServiceContext[],
  contexts: readonly ServiceContext[],
): Keys | undefined {
  let files: Keys | undefined;
  for (const task of inStartOrder(tasks)) {
    const flyway = flywayOf(task.service, task.facts);
    if (flyway === undefined) continue;
    if (usesOtherDatabase(task)) task.note('', 'left out, because it runs once and uses another database');
    else if (files === undefined) files = translateFlyway(flyway, task);
    else
      task.note(
        '',
        'left out, because a database has one folder of migrations; move its files into `migrations.path`',
      );
  }
  return translateCommands(tasks, contexts, files !== undefined) ?? files;
}

/** The commands run in one service, which gets the secrets that they need. */
function translateCommands(
  tasks: readonly ServiceContext[],
  contexts: readonly ServiceContext[],
  isTaken: boolean,
): Keys | undefined {
  const lines: string[] = [];
  let chosen: ServiceContext | undefined;
  const all = [...tasks, ...contexts].map(({ service }) => service);
  for (const task of inStartOrder(tasks).filter(({ service }) => !isFlyway(service.image))) {
    const host = [chosen ?? [], contexts].flat().find(({ service }) => canRun(service, task.service));
    const reason = whyNoMigration(task, isAwaited(task.service, all));
    // In a service, the same command would reach the live database, so `holdfast run` is no advice for it.
    if (usesOtherDatabase(task)) task.note('', 'left out, because it runs once and uses another database');
    else if (host === undefined)
      task.note(
        '',
        'left out, because it runs once and exits, and no service has its image, user and mounts; run it yourself, or see `migrations`',
      );
    else if (reason !== undefined || isTaken || (chosen ?? host) !== host)
      task.note(
        '',
        `left out, because it runs once and ${reason ?? '`migrations` is taken'}; to run it: holdfast run ${host.service.name} --context . -- COMMAND`,
      );
    else {
      chosen = host;
      lines.push(lineOf(task, host));
      task.note(
        '',
        `runs once, so it became \`migrations.run\` of ${host.service.name}, which runs before the services of each release start`,
      );
    }
  }
  return chosen && { run: lines.join(' && '), service: chosen.service.name };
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

function usesOtherDatabase({ service, database, databases, services }: ServiceContext): boolean {
  if (database === undefined) return false;
  const others = services.filter(({ isServer, isDatabase }) => isServer && !isDatabase);
  const usesOtherServer = others.some((server) =>
    Object.values(service.variables).some((value) => pointsAt(value, server)),
  );
  return usesOtherServer || (databases.usedBy.get(service) ?? []).some((name) => name !== databases.main);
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
