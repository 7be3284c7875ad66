/**
 * Waits until the peers know a new router. A router only syncs its stick tables to peers in its configuration, and
 * HAProxy requests a sync only once, at startup. So a new router waits until the others list it and are synced
 * themselves.
 */
import { sleepOrThrow } from '@holdfast/base';
import { inUrl } from '@holdfast/base/network';
import { routerState, TOKEN_HEADER, type RouterState } from '../../platform/routers/router-state.ts';
import { PORTS } from '../../platform/objects/names.ts';
import type { RouterPeer } from './router-view.ts';

const REQUEST_TIMEOUT_MS = 1_000;
const POLL = 100;

export interface PeerWaitOptions {
  /** The router's own name. */
  readonly self: string;
  readonly token: () => Promise<string>;
  readonly peers: () => readonly RouterPeer[];
  /** How long to wait for the peers before starting without them, in ms. */
  readonly within: number;
}

export interface PeerWaitResult {
  /** The peers that are serving but cannot sync to this router. */
  readonly strangers: readonly string[];
  /** Whether there may be entries to sync. A serving peer that does not respond may have some. */
  readonly havePins: boolean;
}

export async function waitForPeers(options: PeerWaitOptions, signal: AbortSignal): Promise<PeerWaitResult> {
  const { self, peers, within } = options;
  const limit = AbortSignal.timeout(within);
  for (;;) {
    const asked = peers().map(async (peer) => ({ peer, state: await stateOf(peer, options, signal) }));
    const answers = await Promise.all(asked);
    const strangers = answers.filter(({ peer, state }) => peer.serving && !canSyncTo(state, self));
    if (strangers.length === 0 || limit.aborted) {
      // A peer that no longer serves may still sync its entries.
      const havePins = answers.some(({ peer, state }) =>
        state === undefined || state.pinsKnown === false ? peer.serving : state.pins > 0,
      );
      return { strangers: strangers.map(({ peer }) => peer.name), havePins };
    }
    await sleepOrThrow(POLL, signal);
  }
}

/** A peer that has just reloaded to add a router is briefly not synced itself. */
function canSyncTo(state: RouterState | undefined, self: string): boolean {
  return state !== undefined && state.peers.includes(self) && state.pinsKnown !== false;
}

async function stateOf(
  { host }: RouterPeer,
  { token }: PeerWaitOptions,
  signal: AbortSignal,
): Promise<RouterState | undefined> {
  try {
    const response = await fetch(`http://${inUrl(host)}:${PORTS.state}/state`, {
      headers: { [TOKEN_HEADER]: await token() },
      signal: AbortSignal.any([signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)]),
    });
    return response.ok ? routerState.parse(await response.json()) : undefined;
  } catch {
    // The peer is down or not ready yet, and is polled again.
    return undefined;
  }
}
