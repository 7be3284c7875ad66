/** The lease of a database as a pod of it has it, by the service account of the pod. */
import { messageOf } from '../../../base/errors.ts';
import { inClusterConnection, type Environment } from '../../../kube/connection.ts';
import { Informer } from '../../../kube/informer.ts';
import { KubeClient } from '../../../kube/kube-client.ts';
import { RESOURCE_TYPES } from '../../../kube/kube-object.ts';
import type { ConfigMap } from '../observe/kinds.ts';
import { ConfigMapLease } from './config-map-lease.ts';

/** A member that does not hear of another primary in time ends its server for nothing; ms. */
const PACE = { delays: { first: 50, most: 500 } };

interface PodSurroundings {
  readonly env: Environment;
  readonly log: (line: string) => void;
  /** Ends the watch. */
  readonly signal: AbortSignal;
}

/** @param name of the ConfigMap, in the pod's own namespace. @throws UserError outside of a pod */
export async function podLease(name: string, { env, log, signal }: PodSurroundings): Promise<ConfigMapLease> {
  const identity = 'holdfast-database';
  const client = new KubeClient(await inClusterConnection(env), { userAgent: identity, manager: identity });
  const { namespace } = client;
  const watched = new Informer<ConfigMap>(client, {
    type: RESOURCE_TYPES.ConfigMap,
    namespace,
    fieldSelector: `metadata.name=${name}`,
    random: Math.random,
    onError: (error) => log(messageOf(error)),
    pace: PACE,
  });
  // What stays open would keep the process from ending.
  void watched.start(signal).then(() => client.close());
  return new ConfigMapLease({ client, watched, namespace, name });
}
