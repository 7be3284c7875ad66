/** Relays connections to the database on this machine, whose own address already follows a failover. */
import { connect } from 'node:net';
import { pipeline } from 'node:stream/promises';
import type { Relay } from '@holdfast/client';

/** @param url is asked for each connection, because a change of the topology changes the port */
export function machineRelay(url: () => Promise<string>): Relay {
  return async (socket) => {
    const { hostname: host, port } = new URL(await url());
    await pipeline(socket, connect({ host, port: Number(port), noDelay: true }), socket).catch(
      () => undefined,
    );
  };
}
