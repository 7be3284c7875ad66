/** Derives the settings of the backup process from an application. Pure. */
import { vendorOf } from '../app/backup-location.ts';
import type { DatabaseSettings } from '../app/database-settings.ts';
import type { App, Backup } from '../app/model.ts';
import { stopsForRestore } from '../app/volumes.ts';
import { defined } from '../base/defined.ts';
import { shapingSettings } from '../database/backup/replay-settings.ts';
import type { StoreSettings } from './store/open-store.ts';
import type { BackedUpVolume } from './volumes/files/volume-files.ts';
import { jobId } from '../app/jobs/job-id.ts';

export interface BackupSettings
  extends
    StoreSettings,
    Pick<
      Backup,
      'interval' | 'keep' | 'schedule' | 'verify' | 'encrypt' | 'secret' | 'userSecrets' | 'site'
    > {
  readonly app: string;
  readonly database: string;
  /** The file's settings that shape a replay, if it has any. They stand in where an archive has recorded none. */
  readonly shaping?: DatabaseSettings;
  /** `database.upgradeTo`, because a restore converts a base backup of an older series. */
  readonly upgradeTo?: string;
  /** Both are unset if no volume is backed up. `snapshots` is their cron schedule, without which changes are followed. */
  readonly volumes?: readonly BackedUpVolume[];
  readonly snapshots?: string | undefined;
  /** Why this installation must not write to the archive. */
  readonly pause?: string | undefined;
  /** With `site`: the services and jobs that write to those volumes, which stop before a planned promotion. */
  readonly fileWriters?: readonly string[];
}

/** The variable in which the backup process gets them, as JSON. */
export const SETTINGS_VARIABLE = 'HOLDFAST_BACKUP_SETTINGS';

/** The number of random bytes in the secret from which an installation's age key is derived. */
export const KEY_SEED_BYTES = 32;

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

/** Returns the settings for another location. A vendor's token must not be sent to the endpoint of another vendor. */
export function settingsAt<Settings extends StoreSettings>(settings: Settings, to: string): Settings {
  const { endpoint: _, region: __, ...others } = settings;
  const isSame = [undefined, vendorOf(to)].includes(vendorOf(settings.to));
  return { ...(isSame ? settings : (others as Settings)), to };
}
