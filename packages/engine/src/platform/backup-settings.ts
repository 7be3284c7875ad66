/** Derives the settings of the backup process from an application. Pure. */
import type { BackupSettings } from '@holdfast/backup/options';
import { defined } from '@holdfast/base';
import { shapingSettings } from '@holdfast/mariadb-ha/backup';
import { stopsForRestore, type App } from '@holdfast/spec';
import { jobId } from '@holdfast/spec/jobs';

/** Returns undefined for an application without backups. */
export function backupSettings(app: App): BackupSettings | undefined {
  const { name, database, backup } = app;
  if (backup === undefined || database === undefined || database.topology === 'external') return undefined;
  const { to, endpoint, region, proxy, ca, interval, keep, schedule, verify, encrypt, secret, userSecrets } =
    backup;
  const shaping = shapingSettings(database.settings);
  return {
    app: name,
    database: database.name,
    to,
    endpoint,
    region,
    ...defined({ proxy, ca, interval, upgradeTo: database.upgradeTo }),
    keep,
    schedule,
    verify,
    encrypt,
    secret,
    userSecrets,
    ...(Object.keys(shaping).length === 0 ? {} : { shaping }),
    ...volumeSettings(app),
    ...(backup.site && { site: backup.site, fileWriters: fileWriters(app) }),
  };
}

function fileWriters({ volumes = [], jobs = [] }: App): string[] {
  const users = new Set(volumes.flatMap(({ backup, services }) => (backup ? services : [])));
  return [...users, ...jobs.filter(({ service }) => users.has(service)).map(({ name }) => jobId(name))];
}

export function volumeSettings({
  volumes: all = [],
  services,
  backup,
}: App): Pick<BackupSettings, 'volumes' | 'snapshots'> {
  const owners = services.filter(stopsForRestore).map(({ name }) => name);
  const volumes = all
    .filter((volume) => volume.backup)
    .map(({ name, perInstance, services: users }) => ({
      name,
      perInstance,
      stops: owners.filter((owner) => users.includes(owner)),
    }));
  return volumes.length === 0 ? {} : { volumes, snapshots: backup?.snapshots };
}
