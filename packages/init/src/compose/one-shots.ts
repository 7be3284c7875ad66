/** Finds the containers that run once, and turns those that prepare the database into `migrations.run`. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { valueAt } from '@holdfast/base';
import { databasesOf, pointsAt } from './database-use.ts';
import { textsOf } from './peers.ts';
import { referencesIn } from './references.ts';
import { hasPlaceholder } from './project/placeholder.ts';
import { pointedValue } from './translate-addresses.ts';
import { withoutSecrets } from './translate-environment.ts';
import { commandWords, shellLine } from './translate-process.ts';
import type { Keys, Peer, ServiceContext } from './translation.ts';

const MIGRATES = /migrat|flyway|liquibase|alembic|db[: ](upgrade|prepare)/i;
const TASK =
  /(\b|_)(seed(s|er)?|fixtures|loaddata|import|restore|(?<=\.)sql|init|setup|install(er)?|chown|collectstatic|composer|phpunit|pytest)(\b|_)/i;
/** It follows the container's name. */
const SQL_CLIENT = /^\S+ (mysql|mariadb)(-?dump)?(\s|$)/;
const KEEPS_RUNNING =
  /serve|work|queue|consume|watch|cron|schedul|daemon|start|fpm|foreground|corn\b|\bdev\b|\btail\b|\bdone\b|infinity/i;
const REPLACES_DATA =
  /fresh|reset|drop|wipe|flush|truncate|rollback|restore|\.sql\b|\bdown\b|seed|fixtures|loaddata|schema:load|data-loss/i;

function ownCommand({ source: { entrypoint = [], command = [] } }: Peer): string {
  return [...entrypoint, ...command].join(' ').trim();
}

function isAwaited({ composeName }: Peer, peers: readonly Peer[]): boolean {
  return peers.some(
    ({ source }) => valueAt(source.depends_on, composeName, 'condition') === 'service_completed_successfully',
  );
}

/** Unless another service awaits its end, only its name and its last command tell such a container from a worker. */
export function runsOnce(peer: Peer, peers: readonly Peer[]): boolean {
  if (isAwaited(peer, peers)) return true;
  const { restart = 'no', ports = [], expose = [] } = peer.source;
  if (/always|unless/.test(restart) || ports.length + expose.length > 0 || peer.isServer) return false;
  if (
    peers.some(
      (other) => other !== peer && textsOf(other).some((text) => referencesIn(text, peer.hosts).length > 0),
    )
  )
    return false;
  const text = `${peer.composeName} ${ownCommand(peer)
    .replace(/(&&|;|\n)\s*echo [^;&\n]*$/, '')
    .replace(/^.*(&&|;|\n)(?=.)/s, '')}`;
  return [MIGRATES, TASK, SQL_CLIENT].some((pattern) => pattern.test(text)) && !KEEPS_RUNNING.test(text);
}

/** Returns `migrations`. It runs in one service, which gets the secrets that the commands need. */
export function translateOneShots(
  tasks: readonly ServiceContext[],
  services: readonly ServiceContext[],
): Keys | undefined {
  const lines: string[] = [];
  let chosen: ServiceContext | undefined;
  const all = [...tasks, ...services].map(({ peer }) => peer);
  for (const task of inStartOrder(tasks)) {
    const host = [chosen ?? [], services].flat().find(({ peer }) => canRun(peer, task.peer));
    const reason = whyNoMigration(task, isAwaited(task.peer, all));
    // In a service, the same command would reach the live database, so `holdfast run` is no advice for it.
    if (usesOtherDatabase(task)) task.note('', 'left out, because it runs once and uses another database');
    else if (host === undefined)
      task.note(
        '',
        'left out, because it runs once and exits, and no service has its image, user and mounts; run it yourself, or see `migrations`',
      );
    else if (reason !== undefined || (chosen ?? host) !== host)
      task.note(
        '',
        `left out, because it runs once and ${reason ?? '`migrations.run` is taken'}; to run it: holdfast run ${host.peer.name} --context . -- COMMAND`,
      );
    else {
      chosen = host;
      lines.push(lineOf(task, host));
      task.note(
        '',
        `runs once, so it became \`migrations.run\` of ${host.peer.name}, which runs before the services of each release start`,
      );
    }
  }
  return chosen && { run: lines.join(' && '), service: chosen.peer.name };
}

function inStartOrder(tasks: readonly ServiceContext[]): ServiceContext[] {
  const isFree = ({ peer }: ServiceContext): boolean =>
    tasks.every((other) => valueAt(peer.source.depends_on, other.peer.composeName) === undefined);
  const first = tasks.find(isFree) ?? tasks[0];
  return first === undefined ? [] : [first, ...inStartOrder(tasks.filter((task) => task !== first))];
}

function canRun({ source: host }: Peer, { source: task }: Peer): boolean {
  const hasImage =
    task.build === undefined ? task.image === host.image : isDeepStrictEqual(task.build, host.build);
  const mounts = ({ volumes = [], secrets = [], configs = [] }: Peer['source']): object[] => [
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

function whyNoMigration({ peer, database }: ServiceContext, awaited: boolean): string | undefined {
  const text = `${peer.composeName} ${ownCommand(peer)}`;
  if (REPLACES_DATA.test(text)) return 'may replace data';
  if (database === undefined || !(awaited || MIGRATES.test(text))) return 'is no migration';
  return ownCommand(peer) === '' ? 'has no command of its own' : undefined;
}

function usesOtherDatabase({ peer, database, databaseName, peers }: ServiceContext): boolean {
  if (database === undefined) return false;
  const others = peers.filter(({ isServer, isDatabase }) => isServer && !isDatabase);
  const usesOtherServer = others.some((server) =>
    Object.values(peer.variables).some((value) => pointsAt(value, server)),
  );
  return usesOtherServer || databasesOf(peer, database).some((name) => name !== databaseName);
}

function lineOf(task: ServiceContext, host: ServiceContext): string {
  const { variables, source, image } = task.peer;
  const assignments = Object.entries(variables)
    .filter(([name, value]) => /^\w+$/.test(name) && host.peer.variables[name] !== value)
    .map(
      ([name, value]) =>
        `${name}=${shellLine([withoutSecrets(name, pointedValue(name, value, task), task)], host)} `,
    );
  const entrypoint = source.entrypoint === undefined ? (image.Entrypoint ?? []) : [];
  const line = `${assignments.join('')}${shellLine([...entrypoint, ...commandWords(task)], host)}`;
  const folder = source.working_dir ?? '';
  return folder === '' || hasPlaceholder(folder) ? line : `(cd ${shellLine([folder], host)} && ${line})`;
}
