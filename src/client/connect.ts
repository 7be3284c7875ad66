/**
 * The only place that asks which platform a target is on. Each implementation is loaded on demand, so a command on a
 * machine never loads the Kubernetes client.
 */
import type { InspectOptions } from '../app/init/compose/inspect-compose.ts';
import type { AppClient, LedgerAccess, Target } from './app-client.ts';
import type { ShowProgress } from './backup/backup-access.ts';
import type { Rebuild, RebuildRequest } from './backup/rebuild.ts';
import type { ActivityAccess } from './database/activity.ts';
import type { Finding } from './finding.ts';
import type { Output } from './machine/private-output.ts';
import type { OneOffCommand } from './one-off-command.ts';
import type { VolumeCommand } from './volumes/volume-command.ts';
import type { SecretStore } from './secrets/secrets.ts';
import type { App } from '../app/model.ts';

/** Runs the branch for the target's platform. Code that must go below `AppClient`, such as fault injection, uses it. */
export function onPlatform<Result>(
  { context }: Pick<Target, 'context'>,
  branches: { readonly machine: () => Result; readonly cluster: () => Result },
): Result {
  return context === undefined ? branches.machine() : branches.cluster();
}

/**
 * @throws UserError when the application's folder or the kubeconfig context does not exist
 * @example
 * const client = await connect({ ...target, context: 'production' });
 * await client.scale({ login: 3 });
 */
export function connect(target: Target): Promise<AppClient> {
  return onPlatform<Promise<AppClient>>(target, {
    machine: async () => (await import('./machine/machine-client.ts')).connectMachine(target),
    cluster: async () => (await import('./kubernetes/kubernetes-client.ts')).connectKubernetes(target),
  });
}

/** Checks that the platform has everything the application needs. It also works where there is no application yet. */
export function diagnose(target: Target): Promise<Finding[]> {
  return onPlatform(target, {
    machine: async () => (await import('./machine/doctor.ts')).machineFindings(target),
    cluster: async () => (await import('./kubernetes/doctor/doctor.ts')).clusterFindings(target),
  });
}

/** Stops the application and keeps its data. @returns false when there was no application, and so no data to keep */
export function stopApplication(target: Target): Promise<boolean> {
  return onPlatform(target, {
    machine: async () => (await import('./machine/stop.ts')).stopOnMachine(target),
    cluster: async () => (await import('./kubernetes/stop.ts')).stopOnCluster(target),
  });
}

/** Runs one command with a service's environment. @returns its exit code */
export function runOneOff(target: Target, request: OneOffCommand): Promise<number> {
  return onPlatform(target, {
    machine: async () => (await import('./machine/run-command.ts')).runOnMachine(target, request),
    cluster: async () => (await import('./kubernetes/run-command.ts')).runOnCluster(target, request),
  });
}

/** Runs one command where a volume is mounted. @returns its exit code */
export function runInVolume(target: Target, request: VolumeCommand): Promise<number> {
  return onPlatform(target, {
    machine: async () => (await import('./machine/volume.ts')).runInMachineVolume(target, request),
    cluster: async () => (await import('./kubernetes/run-command.ts')).runInClusterVolume(target, request),
  });
}

/** Prepares the restore of a whole installation. Returns undefined if the request is for the database of a running one. */
export function connectRebuild(
  target: Target,
  request: RebuildRequest,
  progress: ShowProgress,
): Promise<Rebuild | undefined> {
  return onPlatform<Promise<Rebuild | undefined>>(target, {
    machine: async () => (await import('./machine/rebuild.ts')).machineRebuild(target, request),
    cluster: async () =>
      (await import('./kubernetes/restore/rebuild.ts')).clusterRebuild(target, request, progress),
  });
}

/** Reaches the application's ledger. On a machine LEDGER_URL takes precedence, as it is set for services and `run`. */
export async function connectLedger(target: Target): Promise<LedgerAccess> {
  const own = async (): Promise<LedgerAccess> => (await connect(target)).ledger();
  const url = onPlatform(target, {
    machine: () => (target.app === undefined ? (target.env['LEDGER_URL'] ?? '') : ''),
    cluster: () => '',
  });
  if (url === '') return own();
  const { Ledger } = await import('../ledger/client/ledger.ts');
  return {
    connect: () => Promise.resolve(new Ledger({ url })),
    checkpoints: () => Promise.resolve(undefined),
    seed: async () => (await own()).seed(),
  };
}

/** Reaches what the database does. On a machine it works without the controller. */
export function connectActivity(target: Target): Promise<ActivityAccess> {
  return onPlatform(target, {
    machine: async () => (await import('./machine/activity.ts')).machineActivity(target),
    cluster: async () => (await import('./kubernetes/activity.ts')).clusterActivity(target),
  });
}

/** Reaches the user's secrets. The application does not have to exist yet. */
export function connectSecrets(target: Target): Promise<SecretStore> {
  return onPlatform(target, {
    machine: async () => (await import('./machine/secrets.ts')).machineSecrets(target),
    cluster: async () => {
      const { connectCluster } = await import('./kubernetes/connection.ts');
      return (await import('./kubernetes/secrets.ts')).clusterSecrets(await connectCluster(target));
    },
  });
}

/** Keeps a file or folder that a command is about to write from being served on this machine, whichever platform it comes from. */
export async function keepPrivate(target: Target, output: Output): Promise<void> {
  await (await import('./machine/private-output.ts')).keepPrivate(target, output);
}

/** Returns a function that asks the local builder, and then the registry, what an image declares. */
export async function connectImages(
  target: Pick<Target, 'env' | 'interrupted'>,
): Promise<InspectOptions['lookUpImage']> {
  return (await import('./kubernetes/deploy/images/image-lookup.ts')).imageLookup(target);
}

/** Returns the application that `site follow` is about to start, or that another tool manages. */
export function siteDefinition(target: Target): Promise<App> {
  return onPlatform<Promise<App>>(target, {
    machine: async () => (await (await import('../app/load.ts')).loadApp(target.app, target.cwd)).app,
    cluster: async () => (await import('./kubernetes/restore/rebuild.ts')).appToDeploy(target),
  });
}

/** Returns the application as the user's own files describe it. Only they may name a file of this machine, and an App's spec may not. */
export function loadOwnFile(target: Target): Promise<{ readonly app: App; readonly folder: string }> {
  return onPlatform<ReturnType<typeof loadOwnFile>>(target, {
    machine: async () => (await import('../app/load.ts')).loadApp(target.app, target.cwd),
    cluster: async () => (await import('./kubernetes/deploy/cluster-file.ts')).loadClusterFile(target),
  });
}
