/** Creates watches on the real Kubernetes API from inside a pod. */
import { messageOf } from '../../base/errors.ts';
import type { Log } from '../../base/log.ts';
import { inClusterConnection, type Environment } from '../../kube/config/connection.ts';
import { Informer } from '../../kube/watch/informer.ts';
import { KubeClient } from '../../kube/kube-client.ts';
import type { KubeObject } from '../../kube/kube-object.ts';
import type { WatchSelector, Watched, WatchObjects } from './router-source.ts';

/** The retry delays in ms. They are short because the router's RBAC role is created at the same time as its pod. */
const DELAYS = { first: 100, most: 2_000 };

/** @throws UserError outside of a pod */
export async function kubeWatch(env: Environment, namespace: string, log: Log): Promise<WatchObjects> {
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
