/** Derives the settings of the backup process from an application. Pure. */
import type { DatabaseSettings } from '../app/database-settings.ts';
import type { App, Backup } from '../app/model.ts';
import { stopsForRestore } from '../app/volumes.ts';
import { shapingSettings } from '../database/backup/replay-settings.ts';
import type { StoreSettings } from './store/open-store.ts';
import type { BackedUpVolume } from './volumes/files/volume-files.ts';

export interface BackupSettings
  extends StoreSettings, Pick<Backup, 'keep' | 'schedule' | 'verify' | 'encrypt' | 'secret' | 'userSecrets'> {
  readonly app: string;
  readonly database: string;
  /** The file's settings that shape a replay, if it has any. They stand in where an archive has recorded none. */
  readonly shaping?: DatabaseSettings;
  /** Both are unset if no volume is backed up. `snapshots` is their cron schedule, without which changes are followed. */
  readonly volumes?: readonly BackedUpVolume[];
  readonly snapshots?: string | undefined;
  /** Why this installation must not write to the archive. */
  readonly pause?: string | undefined;
}

/** The variable in which the backup process gets them, as JSON. */
export const SETTINGS_VARIABLE = 'HOLDFAST_BACKUP_SETTINGS';

/** The keys of `backup.secret`, which become environment variables. */
export const CREDENTIAL_KEYS = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'] as const;

/** The shell's variables that reach the backup process on a machine without `backup.secret`. AWS's libraries read them. */
export const CLOUD_VARIABLES: readonly string[] = [
  ...CREDENTIAL_KEYS,
  ...`SESSION_TOKEN REGION PROFILE CONFIG_FILE SHARED_CREDENTIALS_FILE ROLE_ARN WEB_IDENTITY_TOKEN_FILE ENDPOINT_URL_STS
    CONTAINER_CREDENTIALS_FULL_URI CONTAINER_CREDENTIALS_RELATIVE_URI CONTAINER_AUTHORIZATION_TOKEN_FILE
    EC2_METADATA_DISABLED EC2_METADATA_SERVICE_ENDPOINT`
    .split(/\s+/)
    .map((name) => `AWS_${name}`),
  'HOME',
  'NODE_EXTRA_CA_CERTS',
];

/** The number of random bytes in the secret from which an installation's age key is derived. */
export const KEY_SEED_BYTES = 32;

/** Returns undefined for an application without backups. */
export function backupSettings(app: App): BackupSettings | undefined {
  const { name, database, backup } = app;
  if (backup === undefined || database === undefined || database.topology === 'external') return undefined;
  const { to, endpoint, region, keep, schedule, verify, encrypt, secret, userSecrets } = backup;
  const shaping = shapingSettings(database.settings);
  return {
    app: name,
    database: database.name,
    to,
    endpoint,
    region,
    keep,
    schedule,
    verify,
    encrypt,
    secret,
    userSecrets,
    ...(Object.keys(shaping).length === 0 ? {} : { shaping }),
    ...volumeSettings(app),
  };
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
