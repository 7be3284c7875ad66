/**
 * The request that runs a command in a container over a WebSocket
 * (https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/pod-v1/, connect GET requests to exec of
 * Pod).
 */
import type { ChannelRequest } from './channels.ts';
import { objectPath, RESOURCE_TYPES, type ObjectRef } from '../kube-object.ts';

export interface ContainerCommand {
  readonly pod: ObjectRef;
  readonly container: string;
  readonly command: readonly string[];
}

/** @param mode `streams` adds stdin and stderr, and `terminal` adds stdin and a TTY */
export function execRequest(
  { pod, container, command }: ContainerCommand,
  mode?: 'streams' | 'terminal',
): ChannelRequest {
  const words = command.map((word): [string, string] => ['command', word]);
  const query = new URLSearchParams([['container', container], ['stdout', 'true'], ...words]);
  if (mode !== undefined)
    for (const name of ['stdin', mode === 'terminal' ? 'tty' : 'stderr']) query.set(name, 'true');
  return {
    path: `${objectPath(RESOURCE_TYPES.Pod, pod, 'exec')}?${query.toString()}`,
    version: mode === undefined ? 'v4' : 'v5',
  };
}
