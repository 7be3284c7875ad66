/**
 * Selects the proxy for a server from the environment variables that kubectl and most other programs use
 * (https://pkg.go.dev/golang.org/x/net/http/httpproxy#Config). Pure.
 */
import { BlockList, isIP } from 'node:net';
import type { Environment } from './environment.ts';
import { UserError } from './errors.ts';
import { socketHost } from './host-and-port.ts';

/**
 * @returns the proxy's URL, or undefined for a direct connection
 * @throws UserError for an unsupported kind of proxy
 */
export function proxyFor(server: string, env: Environment): string | undefined {
  const url = new URL(server);
  const { protocol, port } = url;
  const isSecure = protocol === 'https:';
  const name = isSecure ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const proxy = variable(env, name);
  if (proxy === undefined) return undefined;
  const host = socketHost(url).toLowerCase();
  const isSpared = noProxyMatcher({ host, port: port === '' ? (isSecure ? '443' : '80') : port });
  if (isLoopback(host) || (variable(env, 'NO_PROXY') ?? '').split(',').some(isSpared)) return undefined;
  return checkedProxy(proxy, name);
}

/**
 * @param where the source of the setting, for the error message
 * @throws UserError for an unsupported kind of proxy
 */
export function checkedProxy(proxy: string, where: string): string {
  const url = proxy.includes('://') ? proxy : `http://${proxy}`;
  const protocol = URL.parse(url)?.protocol;
  if (protocol === 'http:' || protocol === 'https:') return url;
  // The URL is not quoted, because it can contain a password.
  throw new UserError(`${where} must be the URL of a proxy with http: or https:; others are not supported`);
}

/** As in Go, the upper-case name wins and an empty value counts as unset. */
function variable(env: Environment, name: string): string | undefined {
  return [env[name], env[name.toLowerCase()]].find((value) => value !== undefined && value !== '');
}

function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || (isIP(host) === 4 && host.startsWith('127.'));
}

interface Target {
  readonly host: string;
  readonly port: string;
}

/**
 * Returns a matcher for one NO_PROXY entry: `*`, an address, a network, a domain with its subdomains, or `.domain` for
 * the subdomains only.
 */
function noProxyMatcher({ host, port }: Target): (entry: string) => boolean {
  return (text) => {
    const entry = text.trim().toLowerCase();
    if (entry === '' || entry === '*') return entry === '*';
    if (entry.includes('/')) return isInNetwork(host, entry);
    const [, name = entry, entryPort = port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
    return entryPort === port && isNamedBy(host, name.replaceAll(/^\[|\]$|^\*(?=\.)/g, ''));
  };
}

function isNamedBy(host: string, name: string): boolean {
  if (host === name || isIP(host) !== 0) return host === name;
  return host.endsWith(name.startsWith('.') ? name : `.${name}`);
}

function isInNetwork(host: string, network: string): boolean {
  const [address = '', length = ''] = network.split('/');
  const family = isIP(address) === 6 ? 'ipv6' : 'ipv4';
  const isNetwork =
    isIP(address) !== 0 && /^\d+$/.test(length) && Number(length) <= (family === 'ipv6' ? 128 : 32);
  if (!isNetwork || isIP(host) !== isIP(address)) return false;
  const list = new BlockList();
  list.addSubnet(address, Number(length), family);
  return list.check(host, family);
}
