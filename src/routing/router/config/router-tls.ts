/**
 * The TLS part of HAProxy's configuration: listener, versions and ciphers, the HTTP redirect, and X-Forwarded-Proto.
 */
import { address } from '../../../base/haproxy/syntax.ts';
import type { RouterSpec, TlsSpec } from './router-spec.ts';

/** The file with the chain and the private key. Runtime commands also refer to the certificate by this name. */
export const CERTIFICATE_FILE = 'tls.pem';

/**
 * TLS 1.2 with forward secrecy and authenticated encryption, or TLS 1.3, which browsers have supported since about
 * 2015. The list is Mozilla's "intermediate" recommendation, version 5.7, without the DHE ciphers.
 */
const CIPHERS = ['ECDSA', 'RSA'].flatMap((kind) => [
  `ECDHE-${kind}-AES128-GCM-SHA256`,
  `ECDHE-${kind}-AES256-GCM-SHA384`,
  `ECDHE-${kind}-CHACHA20-POLY1305`,
]);

const HTTPS_PORT = 443;

export function tlsGlobalLines(tls: TlsSpec | undefined): string[] {
  if (tls === undefined) return [];
  return [
    `  ssl-default-bind-ciphers ${CIPHERS.join(':')}`,
    '  ssl-default-bind-options ssl-min-ver TLSv1.2 no-tls-tickets',
  ];
}

export function tlsBindLines(host: RouterSpec['host'], tls: TlsSpec | undefined): string[] {
  if (tls === undefined) return [];
  return [`  bind ${address(host, tls.port)} ssl crt ${CERTIFICATE_FILE} alpn h2,http/1.1`];
}

/**
 * A TLS request always gets `X-Forwarded-Proto: https`, whatever it sent. A TLS-terminating proxy in front of the
 * router is trusted.
 */
export function tlsRules(tls: TlsSpec | undefined): string[] {
  if (tls === undefined) return [];
  const { redirect } = tls;
  return [
    ...(redirect === undefined ? [] : [redirectRule(redirect)]),
    '  http-request set-header X-Forwarded-Proto https if { ssl_fc }',
  ];
}

/** A 308 redirect keeps the method and the body. */
function redirectRule({ port, except }: NonNullable<TlsSpec['redirect']>): string {
  const host = `req.hdr(host),regsub(:[0-9]*$,)`;
  const to = `'https://%[${host}]${port === HTTPS_PORT ? '' : `:${port}`}%[pathq]'`;
  const spared = ['{ ssl_fc }', '{ req.hdr(x-forwarded-proto) -i https }'];
  if (except.length > 0) spared.push(`{ ${host} -i ${except.join(' ')} }`);
  return `  http-request redirect code 308 location ${to} unless ${spared.join(' || ')}`;
}
