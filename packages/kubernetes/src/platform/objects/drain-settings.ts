/** The settings of the drain sidecar, which it reads from its environment. */
import { durationIn, textIn, type Environment } from '@holdfast/base';
import { ASSETS_LINGER_MS } from '@holdfast/router/options';

/**
 * How long the sidecar keeps asking unresponsive routers to release the remaining users, in ms. A pod's grace period
 * includes this on top of the drain time.
 */
export const RELEASE_TIMEOUT_MS = 10_000;

/**
 * How long the sidecar waits for the termination file, in ms. A pod's two preStop hooks start together, but on a busy
 * node the one that writes the file can be late.
 */
const TERMINATION_WITHIN = 10_000;

export interface DrainSettings {
  readonly service: string;
  /** The pod's name, which is the instance id. */
  readonly instance: string;
  /** A DNS name that resolves to every router. */
  readonly routers: string;
  readonly tokenFile: string;
  /** How long users may stay after the drain starts, in ms. */
  readonly drain: number;
  /** The least time for which the instance stays, in ms. Pages that it has just served may still ask for their assets. */
  readonly linger: number;
  /** The file that appears when the pod starts terminating. */
  readonly termination: { readonly file: string; readonly within: number };
  /** With handoff, the port and token for querying the instance's remaining sessions. */
  readonly sessions?: { readonly port: number; readonly tokenFile: string };
  /** The address to listen on. The default is all addresses of the pod. */
  readonly host: string | undefined;
}

/**
 * Returns the longest time that termination is delayed, in ms. With handoff no users have to be released, so that time
 * is also available for moving sessions.
 */
export function maxDrainTime({ drain, sessions }: Pick<DrainSettings, 'drain' | 'sessions'>): number {
  return sessions === undefined ? drain : drain + RELEASE_TIMEOUT_MS;
}

/** @throws UserError that names the missing variable */
export function drainSettings(env: Environment): DrainSettings {
  const drain = durationIn(env, 'HOLDFAST_DRAIN');
  return {
    service: textIn(env, 'HOLDFAST_SERVICE'),
    instance: textIn(env, 'INSTANCE'),
    routers: textIn(env, 'HOLDFAST_ROUTERS'),
    tokenFile: textIn(env, 'HOLDFAST_TOKEN_FILE'),
    drain,
    linger: Math.min(ASSETS_LINGER_MS, drain),
    host: env['HOLDFAST_HOST'],
    ...sessionSettings(env),
    termination: { file: textIn(env, 'HOLDFAST_TERMINATION_FILE'), within: TERMINATION_WITHIN },
  };
}

function sessionSettings(env: Environment): Pick<DrainSettings, 'sessions'> {
  if (env['HOLDFAST_SESSION_PORT'] === undefined) return {};
  const port = Number(textIn(env, 'HOLDFAST_SESSION_PORT'));
  return { sessions: { port, tokenFile: textIn(env, 'HOLDFAST_SESSION_TOKEN_FILE') } };
}
