/** The environment variables of an instance with handoff. Pure. */
import type { SessionOptions } from './options.ts';
import { keySource } from './request-key.ts';

/**
 * The order is part of the service's revision hash, so changing it would replace every instance.
 * @param drainMs how long the instance may take to hand off its sessions after SIGTERM
 */
export function sessionVariables(
  { key, idle }: SessionOptions,
  tokenFile: string,
  drainMs: number,
): Record<string, string> {
  return {
    HOLDFAST_SESSION_TOKEN_FILE: tokenFile,
    HOLDFAST_SESSION_KEY: keySource(key),
    HOLDFAST_SESSION_IDLE: String(idle),
    HOLDFAST_SESSION_DRAIN: String(drainMs),
  };
}
