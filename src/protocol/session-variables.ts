/** What the environment tells an instance that hands its sessions over. Pure. */
import type { Service } from '../app/model.ts';
import { keySource } from './request-key.ts';

/**
 * The order is part of the digest of a service's template, so another order would replace every instance.
 * @param drainMs how long the instance may take to hand its sessions over after SIGTERM
 */
export function sessionVariables(
  { key, idle }: NonNullable<Service['stateful']>,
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
