/** Validates and quotes names, addresses and text for HAProxy's configuration and commands. */
import { hostAndPort } from '../host-and-port.ts';
import { UserError } from '../errors.ts';

/**
 * A line for the `global` section. HAProxy would load the system's CA certificates for its HTTP client, which Holdfast never
 * uses, and that takes most of the time of each start, check and reload. Backends verify their servers regardless.
 */
export const UNUSED_HTTP_CLIENT_LINE = '  httpclient.ssl.verify none';

/**
 * A line for the `global` section. With SO_REUSEPORT, a second HAProxy could bind the same port and get half of its
 * connections. A reload does not need that option, because the new worker inherits the sockets.
 */
export const EXCLUSIVE_PORTS_LINE = '  noreuseport';

/** Formats a host and port, with an IPv6 address in brackets. */
export function address(host: string, port: number): string {
  if (!/^[\w.:*-]+$/.test(host)) throw new UserError(`The router cannot use the address ${show(host)}`);
  return hostAndPort(host, port);
}

/** Returns a name that is safe as one word in the configuration and as one argument in an expression. */
export function token(name: string, what: string): string {
  if (/^[\w.-]+$/.test(name)) return name;
  throw new UserError(
    `The router cannot use the ${what} name ${show(name)}: letters, digits, ".", "_" and "-" only`,
  );
}

/** Inside double quotes HAProxy expands backslash escapes and variables, and a line break must be escaped. */
export function quoted(text: string): string {
  const escaped = text.replaceAll(/["\\$]/g, String.raw`\$&`).replaceAll('\n', String.raw`\n`);
  if (/\p{Cc}/u.test(escaped))
    throw new UserError(`The router cannot use ${show(text)}: it has a control character`);
  return `"${escaped}"`;
}

const show = (text: string): string => JSON.stringify(text);
