/**
 * Decides whether a port speaks TLS, to which the router would send plain HTTP. When in doubt it says yes, because such a port is
 * passed on as TCP, which works for plain HTTP too. Pure.
 */
import { speaksHttp } from './known-images.ts';
import type { KeptPort, KeptService } from './translation.ts';

interface Evidence {
  readonly service: Pick<KeptService, 'source' | 'image' | 'variables' | 'files' | 'configs' | 'hosts'>;
  readonly ports: readonly KeptPort[];
  /** The texts of the other containers. */
  readonly callers: readonly string[];
  readonly code: readonly string[];
}

const TLS_SWITCH = /^(HTTPS|(SERVER|APP|HTTP)[_.](SSL|TLS)[_.]ENABLED?|(USE|ENABLE)_HTTPS)$/i;
const TLS_OPTION =
  /--(ssl-?(key|cert)(-?file)?|certfile|tls-?cert\S*|cert-file|experimental-https|https|ssl)(=(?!false)|\s|$)|\bssl:\/\//;
const TLS_SERVER =
  /\bhttps\.createServer|createSecureServer|ListenAndServeTLS|\.RunTLS\(|ssl_context\s*=|^server\.ssl\.key-store\s*=/m;
const PLAIN_SERVER =
  /\bhttp\.createServer|\bapp\.listen\(|ListenAndServe\(|^server\.ssl\.enabled\s*=\s*false/m;

export function speaksTls(port: KeptPort, evidence: Evidence): boolean {
  if (!speaksHttp(port.port, evidence.service.image)) return false;
  return (
    byConfiguration(port.port, evidence) ??
    byUrls(port, evidence) ??
    (port.port % 1000 === 443 || (port.port !== 80 && (port.published === 443 || isTlsProgram(evidence))))
  );
}

/** Reads the configuration of nginx, HAProxy, Apache and Caddy, and variables such as `HTTPS_PORT`. */
function byConfiguration(port: number, { service }: Evidence): boolean | undefined {
  const text = [...service.files.map(({ text = '' }) => text), ...service.configs]
    .join('\n')
    .replaceAll(/#.*/g, '');
  const listens = text.match(new RegExp(String.raw`\b(listen|bind)\s+(\S*:)?${port}\b[^;\n]*`, 'g')) ?? [];
  const hosts = text.match(new RegExp(String.raw`<VirtualHost[^>]*:${port}>[^]*?</VirtualHost>`, 'gi')) ?? [];
  const isNamed = Object.entries(service.variables).some(
    ([name, value]) => /(^|_)(HTTPS|SSL|TLS)_PORTS?$/i.test(name) && value === String(port),
  );
  const site = new RegExp(String.raw`^(https://\S*:${port}\s|\S*:${port}\s*\{[^}]*^\s*tls\s)`, 'm');
  if (isNamed || site.test(text) || /\sssl\b|SSLEngine\s+on/i.test([...listens, ...hosts].join('\n')))
    return true;
  // Without the word, TLS may still be switched on in a file that is included.
  return listens.length + hosts.length > 0 && !/\bssl\s+on\b|\binclude\b.*ssl|ssl_preread/i.test(text)
    ? false
    : undefined;
}

/** The scheme with which the container itself, or another one, calls the port. */
function byUrls({ port }: KeptPort, { service, callers }: Evidence): boolean | undefined {
  const { source, variables, hosts } = service;
  const own = [...Object.values(variables), ...(source.healthcheck?.test ?? []), ...(source.command ?? [])];
  const schemes = (texts: readonly string[], names: readonly string[]): string[] =>
    [...texts.join(' ').matchAll(/\b(https?):\/\/([\w.+*-]+):(\d+)/g)].flatMap(
      ([, scheme = '', host = '', called]) => (Number(called) === port && names.includes(host) ? scheme : []),
    );
  const found = [
    ...schemes(own, ['localhost', '127.0.0.1', '0.0.0.0', '+', '*']),
    ...schemes(callers, hosts),
  ];
  return found.length === 0 ? undefined : found.includes('https');
}

/** A program that is told to serve TLS does so on its only port. */
function isTlsProgram({ service: { source, image, variables }, ports, code }: Evidence): boolean {
  if (ports.filter(({ port }) => speaksHttp(port, image)).length > 1) return false;
  const command = [source.entrypoint ?? image.Entrypoint, source.command ?? image.Cmd].flat().join(' ');
  return (
    Object.entries(variables).some(([name, value]) =>
      TLS_SWITCH.test(name) ? /^(true|1)$/i.test(value) : /^SERVER_SSL_KEY_?STORE$/.test(name),
    ) ||
    TLS_OPTION.test(command) ||
    (code.some((text) => TLS_SERVER.test(text)) && !code.some((text) => PLAIN_SERVER.test(text)))
  );
}
