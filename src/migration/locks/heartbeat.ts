/** Renews the lease over a separate connection while its holder is busy. */

import { connect, disconnect, type DatabaseTarget } from '../connection/connect.ts';
import { leaseLifeMs, type HeldLease } from './lease.ts';

/** Several heartbeats may be lost before the lease expires. */
const beatMs = leaseLifeMs / 5;

export interface Heartbeat {
  /** Stops the heartbeat and closes its connection. */
  end(): Promise<void>;
}

/**
 * Starts the heartbeat. Failures are ignored, because a migrator that has lost the lease finds out at its next write.
 */
export function startHeartbeat(url: string, lease: HeldLease): Heartbeat {
  const ended = new AbortController();
  let target: DatabaseTarget | undefined;
  let beating: Promise<void> | undefined;
  const beat = async (): Promise<void> => {
    try {
      target ??= await connect(url, ended.signal);
      await lease.renew(target.connection);
    } catch {
      // The server is unreachable, or stalled by the running statement. The next heartbeat reconnects.
      target?.cut();
      target = undefined;
    }
  };
  const timer = setInterval(() => {
    beating ??= beat().finally(() => {
      beating = undefined;
    });
  }, beatMs).unref();
  return {
    end: async () => {
      clearInterval(timer);
      ended.abort();
      await beating;
      if (target) await disconnect(target);
    },
  };
}
