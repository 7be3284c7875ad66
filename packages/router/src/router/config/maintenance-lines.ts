/**
 * The maintenance page, and who gets past it. The frontend responds before it chooses a service, so these responses count as no
 * service's errors, and sticky sessions stay as they are. A release without overlap shows the same page for single services.
 */
import { token } from '@holdfast/base/haproxy';
import { network } from './client-address.ts';
import { HAS_SUCCESSOR } from './router-shutdown.ts';
import type { RouterSpec } from './router-spec.ts';
import { WAIT_FOR_RELOAD_LINE } from './wait-for-instance.ts';

export const DEFAULT_PAGE = `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<title>We will be back soon</title>
<body style="font-family: system-ui, sans-serif; margin: 20vh 1em; text-align: center">
<h1>We will be back soon</h1>
<p>This site is unavailable for a short time. Please try again later.</p>
`;

/** In ms. */
export const DEFAULT_RETRY_AFTER = 300_000;

const LINK = '/.holdfast/maintenance/';
const COOKIE = 'holdfast_maintenance';

export function bypassPath(secret: string): string {
  return LINK + secret;
}

/** Returns the cookie that a bypass link sets, as NAME=VALUE. */
function bypassCookie(path: string): string {
  return `${COOKIE}=${path.slice(LINK.length)}`;
}

/** @param path the bypass link, if maintenance is on */
export function withBypass<Request extends { readonly headers: Readonly<Record<string, string>> }>(
  request: Request,
  path: string | undefined,
): Request {
  if (path === undefined) return request;
  const { headers } = request;
  const name = Object.keys(headers).find((one) => one.toLowerCase() === 'cookie') ?? 'cookie';
  const cookies = [headers[name], bypassCookie(path)].filter(Boolean).join('; ');
  return { ...request, headers: { ...headers, [name]: cookies } };
}

/** It tells the workers that show the page of one maintenance from those that have served users. */
export const MAINTENANCE_VARIABLE = 'proc.maintenance';

export function maintenanceGlobalLines({ maintenance }: RouterSpec): string[] {
  if (maintenance === undefined) return [];
  return [`  set-var ${MAINTENANCE_VARIABLE} str(${token(maintenance.token, 'maintenance token')})`];
}

/** Returns the lines that serve the link. They must precede those that hide Holdfast's files, which would refuse its path. */
export function bypassLines({ maintenance }: RouterSpec): string[] {
  if (maintenance === undefined) return [];
  const link = bypassPath(token(maintenance.token, 'maintenance token'));
  const cookie = `"${bypassCookie(link)}; Path=/; HttpOnly; SameSite=Lax"`;
  return [
    `  http-request set-log-level silent if { path ${link} }`,
    `  http-request return status 302 hdr Location / hdr Set-Cookie ${cookie} hdr Cache-Control no-store if { path ${link} }`,
  ];
}

/** Returns the lines that serve the page. They must follow those that set X-Forwarded-For. */
export function maintenanceLines({ maintenance }: RouterSpec): string[] {
  if (maintenance === undefined) return [];
  const { page, retryAfter, allow } = maintenance;
  const secret = token(maintenance.token, 'maintenance token');
  return [
    `  acl is_team req.cook(${COOKIE}) -m str -- ${secret}`,
    ...allow.map((one) => `  acl is_team req.hdr_ip(x-forwarded-for,-1) -m ip ${network(one)}`),
    `  http-request return ${pageResponse(page, retryAfter)} unless is_team`,
  ];
}

/** A release is over much sooner than the work that `maintenance.retryAfter` is meant for. In ms. */
const RELEASE_RETRY_AFTER = 10_000;

/**
 * Returns the first rules of a closed service's backend. A reload opens it, and the requests that are still waiting then go to
 * the next worker. HAProxy counts what `deny` responds to, which tells the page from the service's failures.
 */
export function closedLines(service: string, { closed }: RouterSpec): string[] {
  if (closed?.services.includes(service) !== true) return [];
  const page = pageResponse(closed.page, RELEASE_RETRY_AFTER);
  return [WAIT_FOR_RELOAD_LINE, `  http-request deny ${page} unless ${HAS_SUCCESSOR}`];
}

/**
 * Returns the arguments of a 503 with this page. Every special byte is escaped, so HAProxy expands nothing in it.
 * @param retryAfter in ms
 */
export function pageResponse(page: string, retryAfter: number): string {
  const escaped = Buffer.from(page)
    .toString('latin1')
    .replaceAll(/[^\w <>/=.,:;-]/g, (byte) => `\\x${Buffer.from(byte, 'latin1').toString('hex')}`);
  const headers = `hdr Retry-After ${Math.ceil(retryAfter / 1000)} hdr Cache-Control no-store`;
  // An empty argument would end the line.
  return `status 503 content-type "text/html; charset=utf-8" string "${escaped || ' '}" ${headers}`;
}

/** A page must fit into one of HAProxy's buffers. */
export function pageBytes({ maintenance, closed, unavailablePage }: RouterSpec): number {
  return Buffer.byteLength(maintenance?.page ?? closed?.page ?? unavailablePage ?? '');
}
