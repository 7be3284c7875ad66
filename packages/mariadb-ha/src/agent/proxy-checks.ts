/**
 * Responds to the proxies' health checks. Each agent gets up to five a second from every proxy, and Node's HTTP server
 * takes several times as long for one as the socket does. So a check that arrives in one piece is answered on the
 * socket, and the API's routes serve all others with the same function.
 */
import type { Access } from '@holdfast/sql-proxy/agent';
import type { CoWriterHealth, MemberState } from '../cluster/member.ts';
import { MAX_READ_LAG } from '../cluster/proxy-config.ts';
import type { ProxyRoutes } from './proxy-routes.ts';

export const CHECK_PATHS = ['/primary', '/writer', '/replica'] as const;
export const STATE_HEADER = 'x-haproxy-server-state';

export interface ProxyCheck {
  readonly path: string;
  /** For `/replica`, the largest acceptable lag in seconds. */
  readonly behind: string | undefined;
  /** What the proxy currently believes about the server. */
  readonly serverState: string | undefined;
  /** The proxy's address. */
  readonly proxy: string;
}

/** After a 404 the proxy sends no new connections, but keeps the open ones. */
export type CheckResult = readonly [text: string, status: 200 | 404 | 503];

/** See agent-member.ts. */
export interface CheckedMember {
  readonly acceptsWrites: boolean;
  readonly coWriter: CoWriterHealth;
  readonly differs: boolean;
  readonly proxies: ProxyRoutes;
  untilPrimary(): Promise<void>;
  whileResting(as: 'primary' | 'replica'): Promise<void>;
  recentState(): Promise<MemberState>;
  noteLag(isBehind: boolean): number;
}

type CheckedReplica = Pick<CheckedMember, 'differs' | 'recentState' | 'noteLag'>;

const NO: CheckResult = ['no', 503];
/**
 * A replica that lags keeps its connections for this many ms. That outlasts a switchover or a burst of writes, after which a pool
 * would read ever older rows.
 */
const LAG_PATIENCE = 30_000;
const WRITER_STATUS = { up: 200, draining: 404, down: 503 } as const;

/** @param self this member's id */
export async function checkMember(
  own: CheckedMember | undefined,
  self: string | undefined,
  check: ProxyCheck,
): Promise<CheckResult> {
  // A health check names the server that it is meant for. This pod may have taken over that server's IP address.
  const meant = /\bname=[^/;]*\/([^;]+)/.exec(check.serverState ?? '')?.[1] ?? self;
  const member = meant === self ? own : undefined;
  if (check.path === '/writer') {
    const health = member?.coWriter ?? 'down';
    return [health, WRITER_STATUS[health]];
  }
  if (member === undefined) return NO;
  return check.path === '/primary' ? checkPrimary(member, check) : checkReplica(member, check);
}

async function checkPrimary(member: CheckedMember, { serverState, proxy }: ProxyCheck): Promise<CheckResult> {
  // Long polling: a proxy that already has this member marked down gets its response when the member is promoted, so
  // it can poll far less often.
  if (serverState?.startsWith('DOWN') === true) await member.untilPrimary();
  // A primary that stops responding is marked down no later for this wait, because the check's timeout is running.
  else if (serverState?.startsWith('UP;') === true && member.acceptsWrites)
    await member.whileResting('primary');
  const isPrimary = member.acceptsWrites;
  member.proxies.recordCheck(proxy, isPrimary);
  return isPrimary ? ['primary', 200] : NO;
}

async function checkReplica(member: CheckedMember, check: ProxyCheck): Promise<CheckResult> {
  // HAProxy opens a connection for each check, so at rest one that would change nothing is a long poll. After a failed
  // check its state is `UP 1/2`, and the next gets the whole timeout.
  if (check.serverState?.startsWith(member.acceptsWrites ? 'DOWN;' : 'UP;') === true)
    await member.whileResting('replica');
  return replicaResult(member, await member.recentState(), Number(check.behind ?? Number.MAX_VALUE));
}

/** Returns what the member offers the SQL proxies' reads. Their sessions can leave a replica that lags without being cut. */
export async function replicaAccess(member: CheckedReplica): Promise<Access> {
  const [text, status] = replicaResult(member, await member.recentState(), MAX_READ_LAG);
  if (status === 503) return text === 'behind' ? 'draining' : 'closed';
  return status === 200 ? 'open' : 'full';
}

/** @param most the largest acceptable lag in seconds */
function replicaResult(
  member: CheckedReplica,
  { role, applies, behind = Infinity }: MemberState,
  most: number,
): CheckResult {
  const isCurrent = applies === true && behind <= most;
  const lagsFor = member.noteLag(role === 'replica' && !isCurrent);
  if (role !== 'replica') return NO;
  if (member.differs) return ['differs', 503];
  return isCurrent ? ['replica', 200] : ['behind', lagsFor > LAG_PATIENCE ? 503 : 404];
}

const REQUEST = /^GET (\/primary|\/writer|\/replica)(?:\?behind=(\d+))? HTTP\/1\.1\r\n(?:[^\r\n]+\r\n)+\r\n$/;
const STATE = new RegExp(`\\r\\n${STATE_HEADER}: ([^\\r\\n]*)`, 'i');
const CLOSES = /\r\nconnection: close\r\n/i;

/** Returns undefined unless the text is one whole health check of HAProxy. */
export function parseCheck(text: string, proxy: string): ProxyCheck | undefined {
  const [, path, behind] = REQUEST.exec(text) ?? [];
  if (path === undefined || !CLOSES.test(text)) return undefined;
  const serverState = STATE.exec(text)?.[1];
  return serverState === undefined ? undefined : { path, behind, serverState, proxy };
}

/** HAProxy reads only the status. */
export function checkResponse([text, status]: CheckResult): string {
  return `HTTP/1.1 ${status} ${text}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n`;
}
