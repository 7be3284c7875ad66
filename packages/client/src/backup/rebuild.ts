/** What each platform provides for the restore of a whole installation. */
import type { ApplicationState, ArchiveSource, RequestOf, ResultOf } from '@holdfast/backup';
import type { SecretStore } from '../secrets/secret-store.ts';
import type { BackupAccess, ShowProgress } from './backup-access.ts';

export interface RebuildRequest {
  /** The archive's location. The default is `backup.to`. */
  readonly from?: string | undefined;
  /** A folder on a machine, or a namespace, for a staging copy. */
  readonly into?: string | undefined;
  readonly identities: readonly string[];
  readonly skipVolumes?: boolean | undefined;
  /** Only the secrets are restored, and the data stays. */
  readonly secrets?: boolean | undefined;
  /** On a cluster: where built images are pushed, as for `deploy`. */
  readonly registry?: string | undefined;
  readonly copyLogin?: boolean | undefined;
  /** The original's generated values, and on a cluster its env files, that a staging copy shares. */
  readonly keep?: readonly string[] | undefined;
  /** These override the file's settings. */
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
}

/** A restore that brings back a whole installation, and not only the data of one that is running. */
export interface Rebuild extends BackupAccess {
  readonly source: ArchiveSource;
  /** What happens to that which is there now, as a sentence. */
  readonly effect: string | undefined;
  /** Where the user's secrets are set. */
  readonly secrets: SecretStore;
  /** Replaces the generated secrets and the backup key, and sets those of the user's secrets that are missing. */
  restoreSecrets(state: ApplicationState, progress: ShowProgress): Promise<void>;
  /** Does the same for a replica site, which keeps running. A new one is then free to start. */
  adoptSecrets(state: ApplicationState, progress: ShowProgress): Promise<void>;
  /** @param state null if the secrets cannot be opened, so that new ones are generated */
  restore(
    planned: Pick<RequestOf<'restore'>, 'source' | 'plan' | 'volumes' | 'holdsMigrations'>,
    state: ApplicationState | null,
    progress: ShowProgress,
  ): Promise<ResultOf<'restore'>>;
}
