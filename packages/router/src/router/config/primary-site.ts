/** The backend through which a replica site forwards requests, for users whose DNS still leads to it. */
import { address } from '@holdfast/base/haproxy';
import type { RouterSpec } from './router-spec.ts';

export const PRIMARY_SITE = 'holdfast_primary_site';
/** During a promotion each site forwards to the other, so a request is forwarded only once. */
const MARK = 'Holdfast-Site-Forwarded';

/** HAProxy 2.6 does not read OpenSSL's variable by itself. */
const AUTHORITIES = `"\${SSL_CERT_FILE-@system-ca}"`;

export function primarySiteSection({ replica }: RouterSpec): string[] {
  if (replica === undefined) return [];
  const forwarding = replica.forwardTo === undefined ? [] : forwardingLines(new URL(replica.forwardTo));
  return [`backend ${PRIMARY_SITE}`, ...forwarding, ''];
}

/** The request keeps its host, so the other site's certificate has to cover that name. */
function forwardingLines({ protocol, hostname, port }: URL): string[] {
  const isSecure = protocol === 'https:';
  const options = [
    ...(/^[\d.]+$|^\[|^localhost$/.test(hostname)
      ? []
      : ['init-addr libc,none resolvers default resolve-prefer ipv4']),
    ...(isSecure ? [`ssl verify required ca-file ${AUTHORITIES} sni req.hdr(host),field(1,:)`] : []),
  ];
  const server = address(hostname.replaceAll(/[[\]]/g, ''), Number(port || (isSecure ? 443 : 80)));
  return [
    `  http-request deny status 503 if { req.hdr(${MARK}) -m found }`,
    `  http-request set-header ${MARK} 1`,
    '  timeout connect 5s',
    '  retries 1',
    [`  server primary ${server}`, ...options].join(' '),
  ];
}
