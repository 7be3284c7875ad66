/** Uses the accounts of `database.accounts` as a person would: through `database tunnel`, with the `mariadb` client. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { createConnection } from 'mysql2/promise';
import { connectionOptions, parseConnectionUrl } from '@holdfast/mariadb';
import { until } from '@holdfast/testing/until';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';

const TUNNEL_TIMEOUT_MS = 600_000;
const WITHIN_MS = 120_000;

export interface TestTunnel extends AsyncDisposable {
  readonly url: string;
  /** Returns the client's output, or its error message. */
  sql(statements: string): Promise<string>;
  /** Opens a connection, and returns what waits until the server has closed it. */
  hold(): Promise<() => Promise<void>>;
}

export async function tunnel(app: AppFolder, ...flags: readonly string[]): Promise<TestTunnel> {
  const command = app.start(['database', 'tunnel', ...flags], TUNNEL_TIMEOUT_MS);
  let hasEnded = false;
  void command.result.catch(() => undefined).then(() => (hasEnded = true));
  await until('the tunnel is open', WITHIN_MS, async () => hasEnded || command.output().includes('Ctrl-C'));
  const [url] = /^mysql:\S+/m.exec(command.output()) ?? [];
  if (url === undefined) throw new Error(`database tunnel: ${command.output()}`);
  return {
    url,
    sql: (statements) => clientOutput(url, statements),
    async hold() {
      const connection = await createConnection(connectionOptions(url));
      connection.on('error', () => undefined);
      const isClosed = (): Promise<boolean> =>
        connection.ping().then(
          () => false,
          () => true,
        );
      return () => until('the connection is closed', WITHIN_MS, isClosed).finally(() => connection.destroy());
    },
    async [Symbol.asyncDispose]() {
      command.signal('SIGINT');
      await command.result;
    },
  };
}

export function clientOutput(url: string, statements: string): Promise<string> {
  const { host, port, user, password, database = '' } = parseConnectionUrl(url);
  const args = [
    '--no-defaults',
    `--host=${host}`,
    `--port=${port}`,
    `--user=${user}`,
    '-N',
    '-e',
    statements,
    database,
  ];
  return promisify(execFile)('mariadb', args, {
    env: { PATH: process.env['PATH'], MYSQL_PWD: password },
  }).then(
    ({ stdout }) => stdout.trim(),
    (error: { stderr?: string }) => error.stderr?.trim() ?? 'the client did not start',
  );
}
