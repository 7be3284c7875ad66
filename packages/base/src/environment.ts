/** Reads settings from the environment of Holdfast's own containers. Errors are UserErrors that name the variable. */
import { UserError } from './errors.ts';
import { parseDuration } from './units.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * An empty variable counts as unset.
 * @param usual the default; without one the variable is required
 */
export function textIn(env: Environment, name: string, usual?: string): string {
  const value = env[name] === '' ? usual : (env[name] ?? usual);
  if (value === undefined) throw new UserError(`The environment variable ${name} is missing`);
  return value;
}

/** Returns the variable's duration in ms. */
export function durationIn(env: Environment, name: string, usual?: string): number {
  const text = textIn(env, name, usual);
  const time = parseDuration(text);
  if (!Number.isNaN(time)) return time;
  throw new UserError(`${name} is "${text}": a duration is expected, such as 30s or 10m`);
}
