/** Lists the servers of a running router that represent instances. */
import { OperationError } from '@holdfast/base';
import type { RuntimeSocket } from '@holdfast/base/haproxy';
import { NEXT_WORKER } from '../config/haproxy-backend.ts';
import { observedServers, type ObservedServer } from './runtime-replies.ts';

/**
 * The commands that list all servers and backends with their statistics (columns in chapter 9.1 of the management
 * guide).
 */
export const SERVER_COMMANDS = ['show servers state', 'show stat -1 6 -1'];

/** Groups the servers by service. Its argument is the replies to `SERVER_COMMANDS`. */
export function serversByService([states = '', statistics = '']: readonly string[]): ReadonlyMap<
  string,
  ObservedServer[]
> {
  const backends = [...observedServers(states, statistics)];
  return new Map(
    backends.map(([service, servers]) => [service, servers.filter(({ name }) => name !== NEXT_WORKER)]),
  );
}

/** @throws OperationError when the router does not know the service */
export async function findServer(
  socket: RuntimeSocket,
  { service, name }: { readonly service: string; readonly name: string },
  signal?: AbortSignal,
): Promise<ObservedServer | undefined> {
  const servers = serversByService(await socket.askAll(SERVER_COMMANDS, signal)).get(service);
  if (servers === undefined) throw new OperationError(`The router has no service ${service}`);
  return servers.find((server) => server.name === name);
}
