/** Where something listens, as text. Pure. */

/** `10.0.0.1:80`, `[fd00::1]:80`. */
export function hostAndPort(host: string, port: number): string {
  return `${inUrl(host)}:${port}`;
}

/** A host as it stands in a URL: an IPv6 address in brackets. */
export function inUrl(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}

/** The host of a URL as a socket takes it: an IPv6 address without brackets. */
export function socketHost({ hostname }: Pick<URL, 'hostname'>): string {
  return hostname.replace(/^\[(.*)\]$/, '$1');
}
