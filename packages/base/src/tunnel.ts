/**
 * Connects to a server, directly or through a proxy with CONNECT. The proxy only relays bytes, so it sees no credentials.
 * `https-proxy-agent` does not fit: it presents a proxy's refusal as the server's response, and logs the proxy's password under DEBUG.
 */
import http from 'node:http';
import https from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as secure, type ConnectionOptions } from 'node:tls';
import { OperationError } from './errors.ts';
import { hostAndPort, socketHost } from './host-and-port.ts';

/** How long the proxy may take to reach the server, in ms. */
const CONNECT_TIMEOUT = 20_000;

export class ProxyFailure extends OperationError {}

type Created = (error: Error | null, socket?: Duplex) => void;
interface Target extends ConnectionOptions {
  readonly host?: string;
  readonly port?: number;
}

/** @param proxy the proxy's URL, optionally with a user and password */
export function connectionPool(
  server: string,
  proxy: string | undefined,
  options: https.AgentOptions,
): http.Agent {
  const isSecure = server.startsWith('https:');
  const agent = isSecure ? new https.Agent(options) : new http.Agent(options);
  if (proxy === undefined) return agent;
  // An Agent takes the connection from the callback if this function returns nothing.
  const createConnection = (target: Target, created: Created): undefined => {
    openTunnel(proxy, target).then(
      (socket) => created(null, isSecure ? secure({ ...target, socket }) : socket),
      (error: Error) => created(error),
    );
  };
  return Object.assign(agent, { createConnection });
}

function openTunnel(proxy: string, { host = '', port = 443 }: Target): Promise<Socket> {
  const url = new URL(proxy);
  const { protocol, port: proxyPort, username, password, host: shown } = url;
  const to = hostAndPort(host, port);
  const login = Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`);
  const request = (protocol === 'https:' ? https : http).request({
    method: 'CONNECT',
    host: socketHost(url),
    ...(proxyPort === '' ? {} : { port: proxyPort }),
    path: to,
    headers: {
      host: to,
      ...(username === '' ? {} : { 'proxy-authorization': `Basic ${login.toString('base64')}` }),
    },
    agent: false,
    timeout: CONNECT_TIMEOUT,
  });
  const failed = (why: string, cause?: unknown): ProxyFailure =>
    new ProxyFailure(`The proxy ${shown} does not connect to ${to}: ${why}`, { cause });
  return new Promise((resolve, reject) => {
    request.once('connect', ({ statusCode = 0, statusMessage = '' }, socket) => {
      socket.setTimeout(0);
      if (statusCode === 200) return resolve(socket);
      socket.destroy();
      reject(failed(`it answers ${statusCode} ${statusMessage}`));
    });
    request.once('response', ({ statusCode = 0 }) => {
      request.destroy();
      reject(failed(`it answers ${statusCode}`));
    });
    request.once('timeout', () =>
      request.destroy(new Error(`no answer within ${CONNECT_TIMEOUT / 1_000} s`)),
    );
    request.on('error', (error) => reject(failed(error.message, error)));
    request.end();
  });
}
