/** Formats and parses network addresses, including IPv6. Pure. */

/** Returns `10.0.0.1:80` or `[fd00::1]:80`. */
export function hostAndPort(host: string, port: number): string {
  return `${inUrl(host)}:${port}`;
}

/** Returns a host in URL form, with an IPv6 address in brackets. */
export function inUrl(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}

/** Returns a URL's host in socket form, with an IPv6 address unbracketed. */
export function socketHost({ hostname }: Pick<URL, 'hostname'>): string {
  return hostname.replace(/^\[(.*)\]$/, '$1');
}
