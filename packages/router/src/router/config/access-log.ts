/** The part of HAProxy's configuration that gives each request an id and logs it as one line of JSON. */
import { HAS_ADDRESS, network } from './client-address.ts';
import { NEXT_WORKER } from './haproxy-backend.ts';
import { ROUTER_READY_PATH } from './load-balancer.ts';
import type { RouterSpec } from './router-spec.ts';

const ID_HEADER = 'X-Request-Id';
const IS_WELL_FORMED = `{ req.fhdr_cnt(${ID_HEADER}) eq 1 } { req.fhdr(${ID_HEADER}) -m reg '^[A-Za-z0-9._=-]{1,128}$' }`;

/**
 * A line of this many bytes is written to a pipe in one piece. Escaping makes a byte at most six, so the limits on the
 * fields below keep a line from being cut, which would break its JSON.
 */
const MAX_LINE = 4096;
/** The fields whose text the client chooses. `path` has no query, and loses parameters such as `;jsessionid=`. */
const CLIENT_FIELDS = {
  method: 'method,concat(),bytes(0,16)',
  host: 'req.fhdr(host),bytes(0,100)',
  path: 'path,field(1,;),bytes(0,400)',
};

/** HAProxy 2.6 cannot format milliseconds. Adding 1000 and dropping the first digit pads them with zeros. */
const TIME = '%[date,utime(%Y-%m-%dT%H:%M:%S)].%[date(0,ms),mod(1000),add(1000),concat(),bytes(1,3)]Z';

/** These lines must follow those that set X-Forwarded-For, and precede every rule that responds. */
export function accessLogLines({ accessLog, trustedProxies = [], backends }: RouterSpec): string[] {
  if (accessLog !== true) return [];
  // A request may be refused or redirected before its service is known, so no path is safe to log.
  const hasKeyInPath = backends.some(({ stateful }) => stateful?.key.kind === 'path');
  const fields = Object.entries(CLIENT_FIELDS).filter(([name]) => name !== 'path' || !hasKeyInPath);
  const format = [
    `"time":"${TIME}"`,
    '"level":"info","component":"access"',
    '"requestId":"%[var(txn.log_id)]","client":"%[var(txn.log_client)]"',
    ...fields.map(([name]) => `"${name}":"%[var(txn.log_${name}),json(ascii)]"`),
    '"status":%ST,"bytes":%B,"durationMs":%Ta,"service":"%b","instance":"%s","termination":"%ts"',
  ];
  // A request without an address comes from the previous worker, which has already chosen its id.
  const trusted = [
    `!${HAS_ADDRESS}`,
    ...(trustedProxies.length === 0 ? [] : [`{ src ${trustedProxies.map(network).join(' ')} }`]),
  ];
  return [
    `  log stdout len ${MAX_LINE} format raw local0`,
    `  log-format '{${format.join(',')}}'`,
    '  option dontlognull',
    ...trusted.map(
      (from) => `  http-request set-var(txn.log_id) req.fhdr(${ID_HEADER}) if ${from} ${IS_WELL_FORMED}`,
    ),
    '  http-request set-var(txn.log_id) uuid unless { var(txn.log_id) -m found }',
    `  http-request set-header ${ID_HEADER} %[var(txn.log_id)]`,
    '  http-request set-var(txn.log_client) req.hdr_ip(x-forwarded-for,-1)',
    ...fields.map(([name, value]) => `  http-request set-var(txn.log_${name}) ${value}`),
    `  http-request set-log-level silent if { path ${ROUTER_READY_PATH} }`,
    // The next worker logs the requests that are forwarded to it.
    `  http-response set-log-level silent if { srv_name -m str ${NEXT_WORKER} }`,
  ];
}
