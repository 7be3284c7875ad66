/** The settings of the backup process. Pure. */
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { vendorOf } from './store/location.ts';
import type { BackupPolicy, StoreSettings } from './options.ts';
import type { BackedUpVolume } from './volumes/files/volume-files.ts';

export interface BackupSettings extends StoreSettings, BackupPolicy {
  readonly app: string;
  readonly database: string;
  /** The server's variables that shape a replay, if any are set. They stand in where an archive has recorded none. */
  readonly shaping?: DatabaseSettings;
  /** The series to which the data may be converted, because a restore converts a base backup of an older series. */
  readonly upgradeTo?: string;
  /** Unset, like `snapshots`, if no volume is backed up. Without `snapshots`, their changes are followed. */
  readonly volumes?: readonly BackedUpVolume[];
  /** Why this installation must not write to the archive. */
  readonly pause?: string | undefined;
  /** With `site`: the services and jobs that write to those volumes, which stop before a planned promotion. */
  readonly fileWriters?: readonly string[];
}

/** The variable in which the backup process gets them, as JSON. */
export const SETTINGS_VARIABLE = 'HOLDFAST_BACKUP_SETTINGS';

/** The number of random bytes in the secret from which an installation's age key is derived. */
export const KEY_SEED_BYTES = 32;

/** Returns the settings for another location. A vendor's token must not be sent to the endpoint of another vendor. */
export function settingsAt<Settings extends StoreSettings>(settings: Settings, to: string): Settings {
  const { endpoint: _, region: __, ...others } = settings;
  const isSame = [undefined, vendorOf(to)].includes(vendorOf(settings.to));
  return { ...(isSame ? settings : (others as Settings)), to };
}
