/**
 * Decides which of the changelog's upgrade steps apply to an installation, on both platforms. A step that depends on the
 * application's code or on the user's scripts is only in the changelog. Pure.
 */
import { counted, listed } from '@holdfast/base/text';
import { compareVersions, OLDEST_RUNNING } from '@holdfast/engine/status';
import { compareSeries, seriesOf } from '@holdfast/mariadb/installation';
import { settingNumber } from '@holdfast/mariadb/options';
import { hasSqlProxy, migratedDatabases, type App, type ManagedDatabase } from '@holdfast/spec';
import type { Finding } from './finding.ts';

/** What a platform has found out. It leaves out what it does not have, or could not read. */
export interface UpgradeFacts {
  readonly app: App;
  readonly isCluster: boolean;
  /** The flags that select the installation in a command, with a leading space. */
  readonly flags: string;
  readonly cli: string;
  /** The version of the running controller. */
  readonly controller?: string | undefined;
  /** It is present while an SQL proxy of 0.5.0 runs. */
  readonly oldProxy?: OldProxy | undefined;
  /** The database servers that a release before `OLDEST_RUNNING` has started. */
  readonly oldServers?: readonly string[];
  /** The version of the MariaDB that would start, and of those that have last used each server's data. */
  readonly mariadb?: { readonly installed: string; readonly used: readonly string[] } | undefined;
  readonly stateVersion?: unknown;
  /** The application's systemd units, with the Node.js that each starts. */
  readonly units?: readonly { readonly path: string; readonly node: string; readonly isUserUnit: boolean }[];
  /** The services that run as a Deployment. */
  readonly deployments?: readonly string[];
  /** The services whose pods read from replicas without waiting for them, although the file does not allow that. */
  readonly staleReaders?: readonly string[];
  /** The services whose sidecar still listens on the port of 0.5.0. */
  readonly onOldSidecarPort?: readonly string[];
  /** The NetworkPolicies of the namespace that are not Holdfast's. */
  readonly ownPolicies?: readonly string[];
  /** What the controller may not do, such as `patch EndpointSlices`. */
  readonly deniedToController?: readonly string[];
}

export interface OldProxy {
  /** The services whose pods have it. On a machine, one proxy serves all, and this is empty. */
  readonly services: readonly string[];
  /** How many connections it has moved since it started, if that is known. */
  readonly moved: number | undefined;
}

interface Advice {
  readonly found: string;
  readonly remedy: string;
  /** The upgrade is refused until this is done. */
  readonly blocks?: true;
}

type Step = (facts: UpgradeFacts) => Advice | undefined;

/** The order is the changelog's: security and data, everybody, machines, clusters. */
const STEPS: readonly Step[] = [
  movedConnections,
  valuesInNotifications,
  lateSchemaChanges,
  oldProxy,
  queryCache,
  oldServers,
  newerMariadb,
  nodeOfClone,
  oldStateFolder,
  ownDatabaseImage,
  recreateAsDeployment,
  staleReads,
  sidecarPort,
  controllerPermissions,
  restOfChangelog,
];

export function upgradeFindings(facts: UpgradeFacts): Finding[] {
  return STEPS.flatMap((step) => step(facts) ?? []).map(({ blocks, ...advice }) => ({
    check: 'upgrade',
    ...(blocks ? { ok: false } : { ok: true, warning: true }),
    ...advice,
  }));
}

/** Whether the running controller is older than this program, and than the release that has the step. */
function isUpgradeTo(release: string, { cli, controller = cli }: UpgradeFacts): boolean {
  return compareVersions(controller, cli) < 0 && compareVersions(controller, release) < 0;
}

function managedDatabase({ database }: App): ManagedDatabase | undefined {
  return database?.topology === 'external' ? undefined : database;
}

function restartCommands(services: readonly string[], flags: string): string {
  return services.map((service) => `holdfast restart ${service}${flags}`).join('; ');
}

function movedConnections({ oldProxy: proxy }: UpgradeFacts): Advice | undefined {
  if (proxy === undefined || proxy.moved === 0) return undefined;
  const what =
    proxy.moved === undefined
      ? 'may have moved connections'
      : `has moved ${counted(proxy.moved, 'connection')}`;
  return {
    found: `the SQL proxy of 0.5.0 ${what}, and a moved connection could write wrong data`,
    remedy: 'check your data as "Security and data" of 0.6.0 in the changelog describes',
  };
}

function valuesInNotifications(facts: UpgradeFacts): Advice | undefined {
  if (facts.app.notify?.webhook === undefined || !isUpgradeTo('0.6.0', facts)) return undefined;
  return {
    found: 'notifications before 0.6.0 could contain values from rows',
    remedy: 'search the messages of notify.webhook for errors such as "Duplicate entry", and delete them',
  };
}

function lateSchemaChanges(facts: UpgradeFacts): Advice | undefined {
  const { app } = facts;
  const hasCommand =
    migratedDatabases(app).some(({ migrations }) => migrations.run !== undefined) ||
    app.services.some(({ changesSchema }) => changesSchema);
  if (!hasCommand || managedDatabase(app) === undefined || !isUpgradeTo('0.6.0', facts)) return undefined;
  return {
    found: 'before 0.6.0, a stopped schema change of migrations.run or changesSchema could still run later',
    remedy:
      "if a release has failed in its migration, compare the schema with your framework's table of migrations",
  };
}

function oldProxy({ oldProxy: proxy, isCluster, flags }: UpgradeFacts): Advice | undefined {
  if (proxy === undefined) return undefined;
  return isCluster
    ? {
        found: `the pods of ${listed(proxy.services)} have the SQL proxy of 0.5.0`,
        remedy: `after the controller's upgrade: ${restartCommands(proxy.services, flags)}`,
      }
    : {
        found: 'the SQL proxy of 0.5.0 is running',
        remedy:
          "on this machine, holdfast up replaces it, which closes the services' database connections once",
      };
}

/** MariaDB turns the cache on if only its size is set. */
function queryCache({ app }: UpgradeFacts): Advice | undefined {
  const { query_cache_type: type, query_cache_size: size } = managedDatabase(app)?.settings ?? {};
  const isOff = /^(0|off)$/i.test(type ?? '') || settingNumber(size ?? '') === '0';
  const proxied = app.services.filter((service) => hasSqlProxy(app, service)).map(({ name }) => name);
  if ((type ?? size) === undefined || isOff || proxied.length === 0) return undefined;
  return {
    found: `database.settings turns the query cache on, but it does not serve the SQL proxy of ${listed(proxied)}`,
    remedy:
      'remove the query_cache settings, or set databaseProxy: false for a service that depends on the cache',
  };
}

function oldServers({ oldServers: servers = [] }: UpgradeFacts): Advice | undefined {
  if (servers.length === 0) return undefined;
  return {
    found: `a Holdfast before ${OLDEST_RUNNING} started ${listed(servers)}`,
    remedy: `on this machine, run holdfast up with Holdfast ${OLDEST_RUNNING}, and wait until holdfast status lists no server that is due for a restart`,
    blocks: true,
  };
}

function newerMariadb({ app, mariadb }: UpgradeFacts): Advice | undefined {
  if (mariadb === undefined) return undefined;
  const series = seriesOf(mariadb.installed);
  const older = mariadb.used.find((version) => compareSeries(version, mariadb.installed) < 0);
  if (older === undefined || managedDatabase(app)?.upgradeTo === series) return undefined;
  return {
    found: `MariaDB ${series} is installed, and does not start on the data of ${seriesOf(older)}`,
    remedy: `install MariaDB ${seriesOf(older)} again, or convert the data for good with database.upgradeTo: "${series}"`,
    blocks: true,
  };
}

function nodeOfClone({ units = [] }: UpgradeFacts): Advice | undefined {
  const unit = units.find(({ node }) => node.includes('/node_modules/node/'));
  if (unit === undefined) return undefined;
  return {
    found: `${unit.path} starts ${unit.node}, which a clone no longer has`,
    remedy: `write this machine's unit again: holdfast install-service${unit.isUserUnit ? ' --user' : ''}`,
  };
}

function oldStateFolder({ stateVersion }: UpgradeFacts): Advice | undefined {
  if (stateVersion !== 1) return undefined;
  return {
    found: '.holdfast has the format from before 0.3.0',
    remedy: 'on this machine, holdfast up converts it, and those releases can then no longer use it',
  };
}

function ownDatabaseImage(facts: UpgradeFacts): Advice | undefined {
  const { app, isCluster, cli } = facts;
  const image = managedDatabase(app)?.image;
  if (image === undefined || !isCluster || !isUpgradeTo(cli, facts)) return undefined;
  return {
    found: `database.image is ${image}, and the upgrade does not replace the Holdfast in it`,
    remedy: `build it from Holdfast ${cli} under a new tag, and deploy that with the upgrade`,
  };
}

function recreateAsDeployment({ app, deployments = [] }: UpgradeFacts): Advice | undefined {
  const names = app.services
    .filter(({ name, strategy }) => strategy === 'recreate' && deployments.includes(name))
    .map(({ name }) => name);
  if (names.length === 0) return undefined;
  return {
    found: `with strategy: recreate, the Deployment of ${listed(names)} becomes a StatefulSet`,
    remedy: 'plan for one restart, and change the scripts that name the Deployment',
  };
}

function staleReads({ staleReaders = [], flags }: UpgradeFacts): Advice | undefined {
  if (staleReaders.length === 0) return undefined;
  return {
    found: `the pods of ${listed(staleReaders)} can still read stale data at DATABASE_READ_URL`,
    remedy: `after the controller's upgrade, and before you remove your own waits for a GTID: ${restartCommands(staleReaders, flags)}`,
  };
}

function sidecarPort({ onOldSidecarPort = [], ownPolicies = [] }: UpgradeFacts): Advice | undefined {
  if (onOldSidecarPort.length === 0 || ownPolicies.length === 0) return undefined;
  return {
    found: `the sidecar of ${listed(onOldSidecarPort)} moves from port 9000 to 23390 with its next release`,
    remedy: `allow 23390 wherever these NetworkPolicies allow 9000: ${ownPolicies.join(', ')}`,
  };
}

function controllerPermissions({ deniedToController = [] }: UpgradeFacts): Advice | undefined {
  if (deniedToController.length === 0) return undefined;
  return {
    found: `the controller may not ${deniedToController.join(' or ')}, so a lost node's pods are replaced later`,
    remedy: 'the chart of 0.6.0 allows that; if you maintain its RBAC yourself, add these permissions',
  };
}

function restOfChangelog(facts: UpgradeFacts): Advice | undefined {
  if (!isUpgradeTo(facts.cli, facts)) return undefined;
  return {
    found: 'other steps depend on your code and scripts, which doctor cannot check',
    remedy: `read the changelog of ${facts.cli}, and of every version that you skip`,
  };
}
