/** The only place that asks which platform a target is on. */
import type { AppClient, PlatformAccess, Target } from './app-client.ts';

/** Runs the branch for the target's platform. Code that must go below `AppClient`, such as fault injection, uses it. */
export function onPlatform<Result>(
  { context }: Pick<Target, 'context'>,
  branches: { readonly machine: () => Result; readonly cluster: () => Result },
): Result {
  return context === undefined ? branches.machine() : branches.cluster();
}

/** Returns the operations of the target's platform, among them those that need no running application. */
export function platformOf(target: Target): PlatformAccess {
  const { machine, cluster } = target.platforms;
  return onPlatform(target, { machine: () => machine, cluster: () => cluster });
}

/**
 * @throws UserError when the application's folder or the kubeconfig context does not exist
 * @example
 * const client = await connect({ ...target, context: 'production' });
 * await client.scale({ login: 3 });
 */
export function connect(target: Target): Promise<AppClient> {
  return platformOf(target).connect(target);
}
