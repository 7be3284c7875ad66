/** `holdfast router` is the main process of a router pod. */
import { createLogger, messageOf, type DaemonContext, type Log } from '@holdfast/base';
import { KubeClient, type KubeObject } from '@holdfast/kube';
import { inClusterConnection, type Environment } from '@holdfast/kube/config';
import { Informer } from '@holdfast/kube/controllers';
import { routerSettings } from '../../platform/objects/router-settings.ts';
import type { Watched, WatchObjects, WatchSelector } from './router-source.ts';
import { runRouter } from './run-router.ts';

/** The retry delays in ms. They are short because the router's RBAC role is created at the same time as its pod. */
const DELAYS = { first: 100, most: 2_000 };

/** Runs until it is signalled. Its settings come from the environment. */
export async function router(context: DaemonContext): Promise<number> {
  const { interrupted, hurried, env } = context;
  const settings = routerSettings(env);
  const log = createLogger(context)();
  const watch = await kubeWatch(env, settings.namespace, log);
  await runRouter({ settings, watch, log, interrupted, hurried });
  return 0;
}

/**
 * Creates watches on the real Kubernetes API from inside a pod.
 * @throws UserError outside of a pod
 */
async function kubeWatch(env: Environment, namespace: string, log: Log): Promise<WatchObjects> {
  const connection = await inClusterConnection(env);
  const client = new KubeClient(connection, { userAgent: 'holdfast-router', manager: 'holdfast-router' });
  const onError = (error: unknown): void => log(messageOf(error), 'warn');
  return <T extends KubeObject>(choice: WatchSelector, signal: AbortSignal): Watched<T> => {
    const pace = { delays: DELAYS };
    const informer = new Informer<T>(client, { ...choice, namespace, random: Math.random, onError, pace });
    void informer.start(signal);
    return informer;
  };
}
