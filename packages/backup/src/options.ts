/** The options of backups: where the archive is, when it is written, and which volumes it holds. */

export interface StoreSettings {
  /** An absolute path, or the URL of a path in a bucket. */
  readonly to: string;
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  /** It takes the place of the proxy that the environment names. */
  readonly proxy?: string | undefined;
  /** A private certificate authority, in PEM. */
  readonly ca?: string | undefined;
}

export interface BackupPolicy {
  /** The time between two entries of the archive while the application writes, in ms. */
  readonly interval?: number | undefined;
  /** The secret with the store's credentials. */
  readonly secret?: string | undefined;
  /** The retention period, in ms. */
  readonly keep: number;
  /** The cron schedules of base backups, of snapshots of volumes and of verifications, in UTC. */
  readonly schedule: string;
  readonly snapshots?: string | undefined;
  readonly verify?: string | undefined;
  /** The age recipients. */
  readonly encrypt: readonly string[];
  /** False leaves the user's own secrets out of the archive. */
  readonly userSecrets?: boolean | undefined;
  /** It is one of several sites. `delay` is in ms. */
  readonly site?: { readonly url?: string | undefined; readonly delay?: number | undefined } | undefined;
}

export interface NamedVolume {
  readonly name: string;
  /** Whether each instance has a volume of its own under this name. */
  readonly perInstance: boolean;
}

/** Stands for one-off commands among the writers that `stopServices` stops. No job or service has this name. */
export const RUN_ID = 'holdfast.run';
