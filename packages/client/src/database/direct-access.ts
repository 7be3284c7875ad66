/** Reaches a database whose address works from this machine, with the programs that are installed here. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createConnection } from 'mysql2/promise';
import { messageOf, OperationError } from '@holdfast/base';
import { requireProgram } from '@holdfast/base/processes';
import { connectionOptions, parseConnectionUrl, redacted } from '@holdfast/mariadb';
import type { App } from '@holdfast/spec';
import type { Target } from '../app-client.ts';
import type { SqlAccess } from './sql-access.ts';

const TLS_OPTIONS = {
  none: ['--skip-ssl'],
  required: ['--ssl', '--skip-ssl-verify-server-cert'],
  verified: ['--ssl', '--ssl-verify-server-cert'],
};

/** The programs trust the same private authority as Holdfast's own connections, besides the system's. */
function authorities({ NODE_EXTRA_CA_CERTS: file = '' }: Target['env']): string[] {
  return file === '' ? [] : [`--ssl-ca=${file}`, '--ssl-capath=/etc/ssl/certs'];
}

async function requireEncryption(url: string): Promise<void> {
  const connection = await createConnection(connectionOptions(url)).catch((error: unknown) => {
    throw new OperationError(`cannot connect to ${redacted(url)} with TLS: ${messageOf(error)}`);
  });
  await connection.end();
}

export function directAccess(app: App, url: string, { env, interrupted }: Target): SqlAccess {
  const { host, port, user, password, tls = 'none' } = parseConnectionUrl(url);
  // An option file could name another server or password.
  const login = ['--no-defaults', '--protocol=tcp', `--host=${host}`, `--port=${port}`, `--user=${user}`];
  return {
    app,
    url,
    async run(program, args, { stdin, stdout, stderr, terminal }) {
      interrupted.throwIfAborted();
      // MariaDB's programs go on unencrypted if the server has no TLS, unless they verify it.
      if (tls === 'required') await requireEncryption(url);
      const child = spawn(
        requireProgram(program, env['PATH'] ?? ''),
        [...login, ...TLS_OPTIONS[tls], ...(tls === 'verified' ? authorities(env) : []), ...args],
        {
          // Unlike its arguments, a process's environment is hidden from other users.
          env: { ...env, MYSQL_PWD: password },
          stdio: terminal === undefined ? 'pipe' : 'inherit',
        },
      );
      // At a prompt, Ctrl-C stops only the running statement.
      const stop = (): void => {
        if (terminal === undefined) child.kill();
      };
      interrupted.addEventListener('abort', stop);
      if (child.stdin !== null) stdin?.pipe(child.stdin.on('error', () => undefined));
      child.stdout?.pipe(stdout, { end: false });
      child.stderr?.pipe(stderr, { end: false });
      // Without a reader the program would block forever.
      const onBroken = (): void => void child.stdout?.destroy();
      stdout.once('error', onBroken);
      try {
        const [code] = (await once(child, 'close')) as [number | null];
        return code ?? undefined;
      } finally {
        interrupted.removeEventListener('abort', stop);
        stdout.off('error', onBroken);
      }
    },
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}
