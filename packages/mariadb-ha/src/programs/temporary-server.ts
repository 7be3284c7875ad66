/** Runs a server for one task. It checks no passwords, so it listens only on a socket in a private folder. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { OperationError, sleep } from '@holdfast/base';
import { ServerSession } from '@holdfast/mariadb';
import { offlineServer } from './offline-server.ts';
import { DIES_WITH_PARENT, startTool, type Tool, type ToolEnvironment } from './tools.ts';

export interface TemporaryServerOptions {
  readonly data: string;
  /** Lines for its option file. */
  readonly options: string;
  /** The data is thrown away afterwards, so the server is killed instead of shut down. */
  readonly isDisposable: boolean;
  /** Arguments, which override the defaults. */
  readonly args?: readonly string[];
  /** The account without a password that the session uses, if the arguments turn the grant tables on. */
  readonly user?: string;
  /** The timeout of each of the session's queries, in ms. */
  readonly queryTimeout?: number;
}

export interface TemporaryServer {
  readonly session: ServerSession;
  readonly socketPath: string;
}

const QUERY_TIMEOUT_MS = 60_000;
const POLL_MS = 20;

/**
 * The server has exited when this settles, and it dies with this process.
 * @throws ToolFailure if the server fails, and the errors of `work`
 */
export async function withTemporaryServer<Result>(
  {
    data,
    options,
    isDisposable,
    args = [],
    user = 'root',
    queryTimeout = QUERY_TIMEOUT_MS,
  }: TemporaryServerOptions,
  environment: ToolEnvironment,
  signal: AbortSignal,
  work: (server: TemporaryServer) => Promise<Result>,
): Promise<Result> {
  // The server's own folder may be too deep for the path of a socket.
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-'));
  const optionFile = join(folder, 'server.cnf');
  const socketPath = join(folder, 'socket');
  await writeFile(optionFile, `[mariadbd]\n${options}`);
  const own = [`--socket=${socketPath}`, `--pid-file=${join(folder, 'pid')}`, '--skip-grant-tables'];
  const command = [...DIES_WITH_PARENT, ...offlineServer(data, environment, optionFile), ...own, ...args];
  const server = startTool(command, environment, signal);
  const exited = new Promise((resolve) => server.child.once('close', resolve));
  try {
    const session = await firstSession(server, socketPath, user, queryTimeout);
    const result = await work({ session, socketPath }).finally(() => session.close());
    if (isDisposable) return result;
    server.child.kill('SIGTERM');
    await server.done;
    return result;
  } finally {
    server.child.kill('SIGKILL');
    await exited;
    await rm(folder, { recursive: true, force: true });
  }
}

async function firstSession(
  { done }: Tool,
  socketPath: string,
  user: string,
  timeout: number,
): Promise<ServerSession> {
  const login = { user, password: '' };
  for (;;) {
    const session = await ServerSession.open(socketPath, login, timeout).catch(() => undefined);
    if (session !== undefined) return session;
    if (typeof (await Promise.race([done, sleep(POLL_MS)])) === 'string')
      throw new OperationError('MariaDB was stopped while it was starting');
  }
}
