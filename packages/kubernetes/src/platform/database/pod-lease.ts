/** Gives a database pod access to the lease through its service account. */
import { messageOf, type Log } from '@holdfast/base';
import { KubeClient, RESOURCE_TYPES } from '@holdfast/kube';
import { inClusterConnection, type Environment } from '@holdfast/kube/config';
import { Informer } from '@holdfast/kube/controllers';
import type { ConfigMap } from '../observe/kinds.ts';
import { ConfigMapLease } from './config-map-lease.ts';

/**
 * The watch reconnects quickly (delays in ms), because a member that learns of a new primary too late stops its server
 * needlessly.
 */
const WATCH_TIMING = { delays: { first: 50, most: 500 } };

interface PodLeaseOptions {
  readonly env: Environment;
  readonly log: Log;
  /** Stops the watch. */
  readonly signal: AbortSignal;
}

/**
 * @param name the name of the ConfigMap in the pod's namespace
 * @throws UserError outside of a pod
 */
export async function podLease(name: string, { env, log, signal }: PodLeaseOptions): Promise<ConfigMapLease> {
  const identity = 'holdfast-database';
  const client = new KubeClient(await inClusterConnection(env), { userAgent: identity, manager: identity });
  const { namespace } = client;
  const watched = new Informer<ConfigMap>(client, {
    type: RESOURCE_TYPES.ConfigMap,
    namespace,
    fieldSelector: `metadata.name=${name}`,
    random: Math.random,
    onError: (error) => log(messageOf(error), 'warn'),
    pace: WATCH_TIMING,
  });
  // Open connections would keep the process from exiting.
  void watched.start(signal).then(() => client.close());
  return new ConfigMapLease({ client, watched, namespace, name });
}
