/**
 * Parses and builds database URLs of the form `mysql://user:password@host:port/database`, which services get in
 * DATABASE_URL and users write for an external server. User, password and database are percent-encoded. No message
 * contains a password: use `redacted` to show a URL.
 */

import type { ConnectionOptions, SslOptions } from 'mysql2';
import { UserError } from '@holdfast/base';
import { hostAndPort, socketHost } from '@holdfast/base/network';
import { tlsModeOf, type TlsMode } from './tls-parameters.ts';

export interface ConnectionTarget {
  readonly user: string;
  readonly password: string;
  /** A host name or IP address. An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
  /** Without it the URL names the server only. */
  readonly database?: string;
  /** The default is no TLS. */
  readonly tls?: TlsMode;
}

const protocols = new Set(['mysql:', 'mariadb:']);

const defaultPort = 3306;

const connectTimeoutMs = 10_000;

/** URLs treat these names as relative path segments, however they are encoded. */
const pathSteps = new Set(['.', '..']);

/**
 * Builds a URL that `parseConnectionUrl` and every other client read back as `target`.
 * @throws UserError for a database that no URL can name
 */
export function connectionUrl(target: ConnectionTarget): string {
  const { user, password, database, tls } = target;
  if (database !== undefined && pathSteps.has(database))
    throw new UserError(`a database cannot be called "${database}": no URL can name it`);
  const login = password === '' ? encoded(user) : `${encoded(user)}:${encoded(password)}`;
  const mode = { none: '', required: '?ssl-mode=REQUIRED', verified: '?ssl-mode=VERIFY_IDENTITY' };
  return `mysql://${login}@${hostAndPort(target.host, target.port)}/${encoded(database ?? '')}${mode[tls ?? 'none']}`;
}

/**
 * Parses a `mysql://` or `mariadb://` URL. It reads only the parameters about TLS, and leaves the others to the services.
 * @throws UserError, without the password, if the URL is invalid
 */
export function parseConnectionUrl(text: string): ConnectionTarget {
  const url = readable(text);
  const database = decoded(url.pathname.slice(1));
  const tls = tlsModeOf(url.search);
  return {
    user: decoded(url.username),
    password: decoded(url.password),
    host: socketHost(url),
    port: url.port === '' ? defaultPort : Number(url.port),
    ...(database === '' ? {} : { database }),
    ...(tls ? { tls } : {}),
  };
}

/** Splits a whitespace-separated list of URLs. Throws like `parseConnectionUrl`. */
export function separateUrls(text: string): string[] {
  const urls = text.split(/\s+/).filter((url) => url !== '');
  for (const url of urls) parseConnectionUrl(url);
  return urls;
}

/** Returns the URL for display, with `***` as the password and no parameters. Never throws. */
export function redacted(url: string): string {
  try {
    const { user, host, port, database } = parseConnectionUrl(url);
    return connectionUrl({ user, password: '', host, port, ...(database ? { database } : {}) }).replace(
      '@',
      ':***@',
    );
  } catch {
    // In a malformed URL, parts of the password may be anywhere.
    return '(a URL that cannot be read)';
  }
}

/** Returns the mysql2 options for `url`. Throws like `parseConnectionUrl`. */
export function connectionOptions(url: string): ConnectionOptions {
  const { user, password, host, port, database, tls } = parseConnectionUrl(url);
  const ssl: SslOptions | undefined = tls && {
    rejectUnauthorized: tls === 'verified',
    verifyIdentity: tls === 'verified',
  };
  return {
    user,
    password,
    host,
    port,
    charset: 'utf8mb4',
    connectTimeout: connectTimeoutMs,
    ...(database === undefined ? {} : { database }),
    ...(ssl ? { ssl } : {}),
  };
}

function readable(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (!url || !protocols.has(url.protocol)) throw unreadable('');
  if (url.hostname === '') throw unreadable('; the host is missing');
  if (url.hash !== '') throw unreadable('; write # as %23');
  if (url.pathname.slice(1).includes('/')) throw unreadable('; write / as %2F');
  if (/[;&].*=/.test(url.pathname)) throw unreadable('; parameters follow a question mark');
  return url;
}

function encoded(text: string): string {
  return encodeURIComponent(text).replaceAll("'", '%27');
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch (error) {
    // A cause would quote the text, which may be the password.
    if (error instanceof URIError) throw unreadable('; write % as %25');
    throw error;
  }
}

function unreadable(hint: string): UserError {
  return new UserError(
    `this is not a database URL of the form mysql://user:password@host:port/database, ` +
      `with everything but letters and digits percent-encoded${hint}`,
  );
}
