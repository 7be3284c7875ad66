/**
 * Tells a member at once that another member's server or agent has exited, by a request that stays open until then. It
 * only ends the member's rest (see reconcile-pace.ts), so it needs no authentication.
 */
import { get } from 'node:http';
import type { MemberSettings } from '../cluster/member-settings.ts';

export const EXIT_PATH = '/exit';
/** After this many ms the kernel begins to probe the connection, which finds a host that is gone. */
const KEEP_ALIVE = 10_000;

/** Resolves on any response or error. */
export function watchExit(
  { host, agentPort: port }: Pick<MemberSettings, 'host' | 'agentPort'>,
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve) => {
    const request = get({ host, port, path: EXIT_PATH, agent: false, signal }, () => request.destroy());
    request.setSocketKeepAlive(true, KEEP_ALIVE);
    request.on('error', () => undefined).once('close', resolve);
  });
}
