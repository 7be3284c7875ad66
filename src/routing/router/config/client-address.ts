/**
 * What instances are told of where a request comes from. Without `trustedProxies` each proxy is believed, and the caller's
 * address is added to what it says. With them there is one address: that of the last one who is not a trusted proxy.
 */
import { UserError } from '../../../base/errors.ts';
import type { RouterSpec } from './router-spec.ts';

/** How many trusted proxies there can be one behind the other; Google's load balancer alone counts as two. */
const MOST_PROXIES = 4;

/** Who comes by the socket has no address: the worker before this one has said who it is. */
const HAS_ADDRESS = '{ var(sess.from) -m found }';

const MAPPED_PREFIX = '^::ffff:';

/** As `option forwardfor`, at half the cost, since the address is put into words once a connection. */
const ADDRESS_LINES = [
  '  tcp-request session set-var(sess.from) src,concat()',
  // Where the router listens on both families, one who comes by IPv4 has such an address.
  `  tcp-request session set-var(sess.from) var(sess.from),regsub(${MAPPED_PREFIX},) if { var(sess.from) -m reg ${MAPPED_PREFIX}[0-9]+[.] }`,
];

/** These lines come before any that looks at X-Forwarded-Proto. */
export function clientAddressLines({ trustedProxies }: Pick<RouterSpec, 'trustedProxies'>): string[] {
  if (trustedProxies === undefined)
    return [
      ...ADDRESS_LINES,
      `  http-request add-header X-Forwarded-For %[var(sess.from)] if ${HAS_ADDRESS}`,
    ];
  const proxies = trustedProxies.map(network).join(' ');
  const isTrusted = (what: string): string =>
    proxies === '' ? '{ always_false }' : `{ ${what} -m ip ${proxies} }`;
  const behind = Array.from({ length: MOST_PROXIES }, (_, n) => `req.hdr_ip(x-forwarded-for,-${n + 1})`);
  return [
    ...ADDRESS_LINES,
    '  http-request set-var(txn.client) src',
    ...behind.map(
      (address) =>
        `  http-request set-var(txn.client) ${address} if ${isTrusted('var(txn.client)')} { ${address} -m found }`,
    ),
    `  http-request del-header X-Forwarded-Proto if ${HAS_ADDRESS} !${isTrusted('src')}`,
    `  http-request set-header X-Forwarded-For %[var(txn.client)] if ${HAS_ADDRESS}`,
    `  http-request replace-header X-Forwarded-For ${MAPPED_PREFIX}([0-9]+[.].*) '\\1' if ${HAS_ADDRESS}`,
  ];
}

function network(text: string): string {
  if (/^[0-9A-Fa-f.:]+(\/\d+)?$/.test(text)) return text;
  throw new UserError(`router.trustedProxies: ${JSON.stringify(text)} is not an address or a network`);
}
