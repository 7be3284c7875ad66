/**
 * Relays connections to a database server on a cluster. It uses port forwarding, because the permission to run commands in the pod
 * would reveal every password. That reaches only the pod's loopback interface, where no proxy listens, so each connection picks its server.
 */
import { PassThrough } from 'node:stream';
import { OperationError, pollUntil } from '@holdfast/base';
import { targetFlags, type Relay, type Target, type UrlRequest } from '@holdfast/client';
import type { MemberStatus } from '@holdfast/engine/status';
import { namesOf, PORTS } from '../platform/objects/names.ts';
import { readApp } from './app-access.ts';
import { PACE } from './app-control.ts';
import { statusOfApp } from './app-status.ts';
import type { ClusterApp } from './connection.ts';
import { requirePortForward } from './router-access.ts';

/** How long a connection waits for a primary, in ms. */
const SERVER_TIMEOUT = 30_000;

/** @throws UserError when the user may not forward ports */
export async function clusterRelay(
  { client, ref }: ClusterApp,
  target: Target,
  { read = false }: UrlRequest,
): Promise<Relay> {
  const pod = (name: string): { namespace: string; name: string } => ({ namespace: ref.namespace, name });
  const findServer = async (): Promise<MemberStatus | undefined> => {
    const { members = [] } = statusOfApp(await readApp(client, ref)).database;
    const ready = members.filter(({ state }) => state === 'ready');
    const replica = read ? ready.find(({ role }) => role === 'replica') : undefined;
    return replica ?? ready.find(({ role }) => role === 'primary');
  };
  // An empty connection reveals a missing permission now, instead of when the first client connects.
  await client
    .forward({ pod: pod(`${namesOf(ref.name).database}-0`), port: PORTS.state }, new PassThrough().destroy())
    .catch(requirePortForward);
  return async (socket, signal) => {
    const server = await pollUntil(findServer, { interval: PACE, timeout: SERVER_TIMEOUT, signal });
    if (server === undefined)
      throw new OperationError(
        `the database has no primary. See: holdfast database status${targetFlags(target)}`,
      );
    const port = Number(server.address?.split(':').at(-1));
    const problem = await client.forward({ pod: pod(server.id), port }, socket);
    if (problem !== undefined) throw new OperationError(problem);
  };
}
