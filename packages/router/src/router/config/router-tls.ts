/**
 * The TLS part of HAProxy's configuration: listener, versions and ciphers, the HTTP redirect, and X-Forwarded-Proto.
 */
import { address, token } from '@holdfast/base/haproxy';
import type { RouterSpec, TlsSpec } from './router-spec.ts';

/** Returns the file with a certificate's chain and private key. Runtime commands also refer to it by this name. */
export function certificateFile(index: number): string {
  return index === 0 ? 'tls.pem' : `tls-${index}.pem`;
}

/** The file that lists all certificates, because one line of the configuration has at most 64 words. */
export const CERTIFICATE_LIST_FILE = 'tls.list';

export function certificateList(count: number): string {
  return Array.from({ length: count }, (_, index) => `${certificateFile(index)}\n`).join('');
}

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
  const { port, certificates = 1 } = tls;
  const source = certificates === 1 ? `crt ${certificateFile(0)}` : `crt-list ${CERTIFICATE_LIST_FILE}`;
  return [`  bind ${address(host, port)} ssl ${source} alpn h2,http/1.1`];
}

/**
 * A TLS request always gets `X-Forwarded-Proto: https`, whatever it sent. Otherwise the header can only come from a
 * trusted proxy.
 */
export function tlsRules(tls: TlsSpec | undefined): string[] {
  if (tls === undefined) return [];
  const { redirect, acmeThumbprint } = tls;
  return [
    ...(acmeThumbprint === undefined ? [] : [challengeRule(acmeThumbprint)]),
    ...(redirect === undefined ? [] : [redirectRule(redirect)]),
    '  http-request set-header X-Forwarded-Proto https if { ssl_fc }',
  ];
}

/**
 * The response to an HTTP-01 challenge is its token and the account's thumbprint (RFC 8555, 8.3). It proves the host only
 * for that account, so the router need not know which challenges are pending.
 */
function challengeRule(thumbprint: string): string {
  const response = `%[path,field(4,/)].${token(thumbprint, 'account')}`;
  const isChallenge = `{ path -m reg '^/[.]well-known/acme-challenge/[A-Za-z0-9_-]{1,200}$' }`;
  return `  http-request return status 200 content-type text/plain lf-string ${response} if ${isChallenge}`;
}

/** A 308 redirect keeps the method and the body. */
function redirectRule({ port, except }: NonNullable<TlsSpec['redirect']>): string {
  const host = `req.hdr(host),regsub(:[0-9]*$,)`;
  const to = `'https://%[${host}]${port === HTTPS_PORT ? '' : `:${port}`}%[pathq]'`;
  const spared = ['{ ssl_fc }', '{ req.hdr(x-forwarded-proto) -i https }'];
  if (except.length > 0) spared.push(`{ ${host} -i ${except.join(' ')} }`);
  return `  http-request redirect code 308 location ${to} unless ${spared.join(' || ')}`;
}
