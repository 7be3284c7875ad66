/** The settings of the SQL proxy in a pod's sidecar, which it reads from its environment. Pure. */
import { durationIn, textIn, type Environment } from '@holdfast/base';
import { parseConnectionUrl, type ConnectionTarget } from '@holdfast/mariadb';
import { PRIMARY_WAIT } from '@holdfast/spec';

/** The address on which the proxy takes SQL. It is not `localhost`, which many clients take for a Unix socket. */
export const PROXY_HOST = '127.0.0.1';

/** An agent responds on this path with the address of its pod. */
export const ADDRESS_PATH = '/address';

export interface SqlProxySettings {
  /** The only account that may log in, and the headless Service with the port that it writes to without a proxy. */
  readonly direct: ConnectionTarget;
  /** The name of the Service that leads to any one agent. */
  readonly anyAgent: string;
  /** `database.primaryWait`, in ms. */
  readonly primaryWait: number;
  /** The pod's service and revision hash. A job or a command has no revision. */
  readonly service: string;
  readonly revision: string;
  readonly hasStatistics: boolean;
  readonly spreadsReads: boolean;
  /** The port of `database.hostNames`. */
  readonly hostPort: number | undefined;
  /** The passwords of `database.logins`, by user. */
  readonly logins: ReadonlyMap<string, string>;
}

/** @throws UserError that names the missing variable */
export function sqlProxySettings(env: Environment): SqlProxySettings {
  return {
    direct: parseConnectionUrl(textIn(env, 'DATABASE_URL')),
    anyAgent: textIn(env, 'HOLDFAST_AGENTS'),
    primaryWait: durationIn(env, 'HOLDFAST_PRIMARY_WAIT', `${PRIMARY_WAIT}ms`),
    service: env['HOLDFAST_STATEMENTS_OF'] ?? 'unknown',
    hostPort: Number(env['HOLDFAST_HOST_PORT']) || undefined,
    logins: new Map(
      Object.keys(env)
        .filter((name) => name.startsWith('HOLDFAST_LOGIN_'))
        .map((name) => [env[name] ?? '', env[name.replace('LOGIN', 'PASSWORD')] ?? '']),
    ),
    hasStatistics: env['HOLDFAST_QUERY_STATISTICS'] !== 'off',
    spreadsReads: env['HOLDFAST_SPREAD_READS'] === 'on',
    revision: env['HOLDFAST_REVISION'] ?? '',
  };
}
