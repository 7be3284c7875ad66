/** What the container that holds an instance's end back is told by its environment. */
import { durationIn, textIn, type Environment } from '../../../base/environment.ts';

/** How long routers are asked to let the users go when they do not answer; ms. Pods have as long beyond their drain time. */
export const RELEASED_WITHIN = 10_000;

/** The two preStop hooks of a pod start together. On a busy node the one that writes the file may be this much later; ms. */
const TERMINATION_WITHIN = 10_000;

export interface DrainSettings {
  readonly service: string;
  /** The pod's name, which is the instance id. */
  readonly instance: string;
  /** DNS name that has the address of every router. */
  readonly routers: string;
  readonly tokenFile: string;
  /** How long users may stay once the instance is to end; ms. */
  readonly drain: number;
  /** Exists once the pod terminates. A pod that an earlier version has defined lacks it, and there any request begins a drain. */
  readonly termination?: { readonly file: string; readonly within: number };
  /** Where the instance says what it still has, if it hands its sessions over. */
  readonly sessions?: { readonly port: number; readonly tokenFile: string };
  /** What it listens at; by default all addresses of the pod. */
  readonly host: string | undefined;
}

/**
 * How long the end of an instance is held back at most; ms. Where sessions are handed over, no users have to be let go: the
 * time for that belongs to the sessions, too.
 */
export function heldBackFor({ drain, sessions }: Pick<DrainSettings, 'drain' | 'sessions'>): number {
  return sessions === undefined ? drain : drain + RELEASED_WITHIN;
}

/** @throws UserError that names the variable which is missing */
export function drainSettings(env: Environment): DrainSettings {
  return {
    service: textIn(env, 'HOLDFAST_SERVICE'),
    instance: textIn(env, 'INSTANCE'),
    routers: textIn(env, 'HOLDFAST_ROUTERS'),
    tokenFile: textIn(env, 'HOLDFAST_TOKEN_FILE'),
    drain: durationIn(env, 'HOLDFAST_DRAIN'),
    host: env['HOLDFAST_HOST'],
    ...sessionSettings(env),
    ...terminationSettings(env),
  };
}

function terminationSettings(env: Environment): Pick<DrainSettings, 'termination'> {
  const file = env['HOLDFAST_TERMINATION_FILE'];
  return file === undefined ? {} : { termination: { file, within: TERMINATION_WITHIN } };
}

function sessionSettings(env: Environment): Pick<DrainSettings, 'sessions'> {
  if (env['HOLDFAST_SESSION_PORT'] === undefined) return {};
  const port = Number(textIn(env, 'HOLDFAST_SESSION_PORT'));
  return { sessions: { port, tokenFile: textIn(env, 'HOLDFAST_SESSION_TOKEN_FILE') } };
}
