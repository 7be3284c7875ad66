/**
 * Decides what a service is told about the client. Every forwarding header is removed, unless a trusted proxy is known
 * to set it, because proxies pass on whatever else a client sends. X-Forwarded-For then has one address, and
 * X-Forwarded-Proto one protocol.
 */
import { UserError } from '@holdfast/base';
import { token } from '@holdfast/base/haproxy';
import type { RouterSpec } from './router-spec.ts';

type Trust = Pick<RouterSpec, 'trustedProxies' | 'trustedHeaders' | 'ingressPort'>;

/** The longest supported chain of trusted proxies. Google's load balancer alone counts as two. */
const MOST_PROXIES = 4;
/** Google's load balancers connect from here, and append their own address after the client's. */
const GOOGLE_PROXIES = '35.191.0.0/16 130.211.0.0/22';

/**
 * A request over the Unix socket has no address. It comes from the previous worker, which has already set the headers.
 */
export const HAS_ADDRESS = '{ var(sess.from) -m found }';
const IS_FROM_PROXY = '{ var(sess.proxy) -m found }';

const MAPPED_PREFIX = '^::ffff:';

/** The headers in which proxies repeat the client's address. Behind a trusted one they get the router's own finding. */
const ADDRESS_HEADERS = ['x-real-ip', 'true-client-ip', 'cf-connecting-ip'];

/** The names of the headers from which frameworks read a client's address, protocol, host or path. */
const FORWARDING = [
  '(x-)?(original-)?forwarded(-[^,]*)?',
  '([^,]*-)?(client|real|connecting|remote|originating|user)-?ip(v6)?|(x-)?(client|remote)-addr(ess)?',
  'x-(original|rewrite)-(url|uri|host|proto|for|method|prefix)',
  'x-(url-)?scheme|x-script-name|script-name|x-host|x-arr-ssl|front-end-https|cf-visitor|cf-pseudo-ipv4',
  'x-envoy-(external-address|original-path)|x-azure-socketip|cloudfront-(forwarded-proto|viewer-address)',
  // CGI makes this HTTP_PROXY, which HTTP clients obey.
  'proxy',
]
  .join('|')
  // CGI, PHP and WSGI read other punctuation as a hyphen.
  .replaceAll('-', '[^a-z0-9,]');

/** Returns the session rules, which find the peer once for each connection. */
export function peerLines({ trustedProxies = [], ingressPort }: Trust): string[] {
  const conditions = [
    ...(trustedProxies.length === 0 ? [] : [`{ src ${trustedProxies.map(network).join(' ')} }`]),
    ...(ingressPort === undefined ? [] : [`{ dst_port ${ingressPort} }`]),
  ];
  return [
    // Like `option forwardfor` at half the cost, because the address is formatted only once.
    '  tcp-request session set-var(sess.from) src,concat()',
    // On a dual-stack listener, an IPv4 client has an IPv4-mapped address.
    `  tcp-request session set-var(sess.from) var(sess.from),regsub(${MAPPED_PREFIX},) if { var(sess.from) -m reg ${MAPPED_PREFIX}[0-9]+[.] }`,
    ...conditions.map((condition) => `  tcp-request session set-var(sess.proxy) bool(true) if ${condition}`),
  ];
}

/** These lines must come before any that read a forwarding header. */
export function forwardingLines(trust: Trust): string[] {
  const { trustedProxies = [], ingressPort } = trust;
  // One match over all names is cheaper than one for each header.
  const hasAny = `{ req.hdr_names -m reg '(^|,)(${FORWARDING})(,|$)' }`;
  const remove = `  http-request del-header '^(${FORWARDING})$' -m reg if ${HAS_ADDRESS}`;
  const setAddress = `  http-request add-header X-Forwarded-For %[var(sess.from)] if ${HAS_ADDRESS}`;
  if (trustedProxies.length === 0 && ingressPort === undefined) return [`${remove} ${hasAny}`, setAddress];
  return [`${remove} !${IS_FROM_PROXY} ${hasAny}`, `${setAddress} !${IS_FROM_PROXY}`, ...proxiedLines(trust)];
}

function proxiedLines({ trustedProxies = [], trustedHeaders = [] }: Trust): string[] {
  const names = trustedHeaders.map(headerPattern);
  const rewritten = ADDRESS_HEADERS.filter((name) => !names.includes(name));
  const kept = ['x-forwarded-for', 'x-forwarded-proto', ...rewritten, ...names].join('|');
  const ifProxied = (rule: string, condition = ''): string =>
    `  http-request ${rule} if ${IS_FROM_PROXY} ${condition}`.trimEnd();
  return [
    ifProxied('set-var(txn.client) src'),
    // A missing entry leaves the variable as it is.
    ...hopConditions(trustedProxies).map((condition, hop) =>
      ifProxied(`set-var(txn.client) req.hdr_ip(x-forwarded-for,-${hop + 1})`, condition),
    ),
    ifProxied('set-header X-Forwarded-For %[var(txn.client)]'),
    ifProxied(String.raw`replace-header X-Forwarded-For ${MAPPED_PREFIX}([0-9]+[.].*) '\1'`),
    ...rewritten.map((name) =>
      ifProxied(`set-header ${name} %[req.fhdr(x-forwarded-for)]`, `{ req.fhdr(${name}) -m found }`),
    ),
    // If the proxy appends its value, the others are the client's.
    ifProxied(
      'set-header X-Forwarded-Proto %[req.hdr(x-forwarded-proto,-1)]',
      '{ req.hdr_cnt(x-forwarded-proto) gt 1 }',
    ),
    ifProxied(`del-header '^(?!(${kept})$)(${FORWARDING})$' -m reg`),
  ];
}

/** Returns when each entry of X-Forwarded-For is believed, from the last. An ingress is believed for its own entry. */
function hopConditions(trustedProxies: readonly string[]): string[] {
  if (trustedProxies.length === 0) return ['', `{ src ${GOOGLE_PROXIES} }`];
  const isProxy = `{ var(txn.client) -m ip ${trustedProxies.map(network).join(' ')} }`;
  return Array.from({ length: MOST_PROXIES }, () => isProxy);
}

/** A final `*` stands for the rest of a name. */
function headerPattern(name: string): string {
  const start = token(name.replace(/\*$/, ''), 'header').toLowerCase().replaceAll('.', '[.]');
  return name.endsWith('*') ? `${start}[a-z0-9-]*` : start;
}

/** Returns an address or a network that is safe as one word in the configuration. */
export function network(text: string): string {
  if (/^[0-9A-Fa-f.:]+(\/\d+)?$/.test(text)) return text;
  throw new UserError(`router.trustedProxies: ${JSON.stringify(text)} is not an address or a network`);
}
