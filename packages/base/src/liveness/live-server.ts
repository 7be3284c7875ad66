/** Serves the kubelet's liveness probe. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { liveText } from './silence-text.ts';

/** @param check does some of the process's own work. It only has to end, because a restart fixes no error. */
export async function respondWhenLive(response: ServerResponse, check: () => unknown): Promise<void> {
  await Promise.try(check).catch(() => undefined);
  response.end(liveText());
}

/** For a process whose own listener the kubelet cannot use. */
export async function serveLive(port: number, check: () => unknown): Promise<Disposable> {
  const server = createServer((_, response) => void respondWhenLive(response, check));
  await once(server.listen(port), 'listening');
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}
