/** What the backup process and the backup commands know about an installation, on either platform. */
import type { Environment } from '@holdfast/base';
import type { BackupServer } from '@holdfast/mariadb-ha/backup';
import type { ArchiveClock } from './archive/archive-clock.ts';
import { Archive } from './archive/archive.ts';
import type { ApplicationState } from './archive/application-state.ts';
import { identityOf } from './archive/keys.ts';
import type { ClaimStore } from './archive/writer-claim.ts';
import { settingsAt, type BackupSettings } from './settings.ts';
import { readOnly } from './store/object-store.ts';
import { openStore } from './store/open-store.ts';
import type { ClientOptions } from './store/store-client.ts';
import type { Volumes } from './volumes/files/volume-files.ts';

export interface Installation {
  readonly settings: BackupSettings;
  /** It has PATH, and the store's credentials. */
  readonly env: Environment;
  /** A folder with room for a whole database. */
  readonly scratch: string;
  /** The control socket of the backup process. */
  readonly socket: string;
  /** The servers run on this machine, so restored data can be moved to them. */
  readonly isLocal: boolean;
  /** Returns an id that differs in a copy of the installation, but not in a clone of its disk. */
  writer(): Promise<string>;
  readonly claim: ClaimStore;
  /** Where the request for a promotion is kept, and the ledger's checkpoints, which a promotion replaces. */
  readonly promotion: Pick<ClaimStore, 'read' | 'write'> & {
    setCheckpoints(checkpoints: Readonly<Record<string, string>>): Promise<void>;
  };
  /** Returns the secret from which its age key is derived. A new machine has none yet. */
  seed(): Promise<string | undefined>;
  /** Returns the seeds of its earlier keys, to which parts of the archive are still encrypted. */
  formerSeeds?(): Promise<readonly string[]>;
  /** Runs `open`, unless that would silently begin a new archive in place of a folder that has disappeared. */
  withLocation(open: () => Promise<void>): Promise<void>;
  readonly volumes: Volumes;
  servers(): Promise<readonly BackupServer[]>;
  migratorUrl(): Promise<string>;
  readState(): Promise<Omit<ApplicationState, 'key'>>;
}

/** Where a command reads from, if that differs from what the installation writes. */
export interface ArchiveSource {
  readonly from?: string | undefined;
  /** Further private keys. */
  readonly identities?: readonly string[] | undefined;
  readonly isReadOnly?: boolean | undefined;
}

/** @param options with `work`, the archive waits for minutes for a store that has begun to fail */
export async function openArchive(
  installation: Installation,
  source: ArchiveSource = {},
  { clock, work }: { readonly clock?: ArchiveClock } & Pick<ClientOptions, 'work'> = {},
): Promise<Archive> {
  const { settings, env } = installation;
  const { from: to = settings.to, identities = [], isReadOnly = false } = source;
  const [store, seed] = await Promise.all([
    openStore(settingsAt(settings, to), env, { work }),
    installation.seed(),
  ]);
  const former = ((await installation.formerSeeds?.()) ?? []).map(identityOf);
  const keys = {
    identities: [...(seed === undefined ? [] : [identityOf(seed)]), ...former, ...identities],
    recipients: settings.encrypt,
  };
  return new Archive(isReadOnly ? readOnly(store) : store, keys, clock);
}
