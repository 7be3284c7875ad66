/** What each platform implements for the operations, which know neither of them. */
import type { App } from '@holdfast/spec';
import type { AppClient, Target } from './app-client.ts';
import type { ShowProgress } from './backup/backup-access.ts';
import type { Rebuild, RebuildRequest } from './backup/rebuild.ts';
import type { ActivityAccess } from './database/activity.ts';
import type { Finding } from './finding.ts';
import type { OneOffCommand } from './one-off-command.ts';
import type { SecretStore } from './secrets/secrets.ts';
import type { VolumeCommand } from './volumes/volume-command.ts';

export interface PlatformAccess {
  /** @throws UserError when the application's folder or the kubeconfig context does not exist */
  connect(target: Target): Promise<AppClient>;
  /** Checks that the platform has everything the application needs. It also works where there is no application yet. */
  diagnose(target: Target): Promise<Finding[]>;
  /** Stops the application and keeps its data. @returns false when there was no application, and so no data to keep */
  stop(target: Target): Promise<boolean>;
  /** Runs one command with a service's environment. @returns its exit code */
  runOneOff(target: Target, request: OneOffCommand): Promise<number>;
  /** Runs one command where a volume is mounted. @returns its exit code */
  runInVolume(target: Target, request: VolumeCommand): Promise<number>;
  /** Prepares the restore of a whole installation. Returns undefined if the request is for the database of a running one. */
  rebuild(target: Target, request: RebuildRequest, progress: ShowProgress): Promise<Rebuild | undefined>;
  /** Reaches the database's running and recorded statements. On a machine it works without the controller. */
  activity(target: Target): Promise<ActivityAccess>;
  /** Reaches the user's secrets. The application does not have to exist yet. */
  secrets(target: Target): Promise<SecretStore>;
  /** Returns the application that `site follow` is about to start, or that another tool manages. */
  siteDefinition(target: Target): Promise<App>;
  /** Returns the application as the user's own files describe it. Only they may name a file of this machine, and an App's spec may not. */
  ownFile(target: Target): Promise<{ readonly app: App; readonly folder: string }>;
}

export interface Platforms {
  readonly machine: PlatformAccess;
  readonly cluster: PlatformAccess;
}
