/**
 * The logger of all long-running processes. In a pod it writes one JSON object per line, for log collectors; elsewhere
 * it writes text. `HOLDFAST_LOG_FORMAT` and `HOLDFAST_LOG_LEVEL` override the defaults.
 */
import { defined } from './defined.ts';
import { textIn, type Environment } from './environment.ts';
import { UserError } from './errors.ts';
import { orUndefined } from './or-undefined.ts';

const LEVELS = ['info', 'warn', 'error'] as const;
const FORMATS = ['text', 'json'] as const;

export type LogLevel = (typeof LEVELS)[number];

/** Writes one record. The level defaults to `info`. */
export type Log = (message: string, level?: LogLevel) => void;

/** Returns the `Log` for a component, such as `agent`, or for an application, such as `shop/web`. */
export type Logger = (component?: string) => Log;

export interface LoggerOptions {
  readonly env: Environment;
  readonly stdout: { write(text: string): unknown };
  readonly now?: () => Date;
}

interface LogRecord {
  readonly time: string;
  readonly level: LogLevel;
  readonly component?: string;
  readonly msg: string;
}

/** @throws UserError when one of the two variables has an unknown value */
export function createLogger({ env, stdout, now = () => new Date() }: LoggerOptions): Logger {
  const isInPod = env['KUBERNETES_SERVICE_HOST'] !== undefined;
  const format = choice(env, 'HOLDFAST_LOG_FORMAT', FORMATS, isInPod ? 'json' : 'text');
  const lowest = LEVELS.indexOf(choice(env, 'HOLDFAST_LOG_LEVEL', LEVELS, 'info'));
  return (component) =>
    (msg, level = 'info') => {
      if (LEVELS.indexOf(level) < lowest) return;
      const record: LogRecord = { time: now().toISOString(), level, ...defined({ component }), msg };
      stdout.write(`${format === 'json' ? JSON.stringify(record) : formatRecord(record)}\n`);
    };
}

/** Converts a JSON line of this logger to its text form. Any other line is returned unchanged. */
export function logLineAsText(line: string): string {
  if (!/^\{"time":"[^"]+","level":"\w+",(?:"component":"[^"]*",)?"msg":"(?:[^"\\]|\\.)*"\}$/.test(line))
    return line;
  return orUndefined(() => formatRecord(JSON.parse(line) as LogRecord)) ?? line;
}

/** The text form has no level, because scripts that were written for earlier releases read it. */
function formatRecord({ time, component, msg }: LogRecord): string {
  return component === undefined ? `${time} ${msg}` : `${time} ${component}: ${msg}`;
}

function choice<T extends string>(env: Environment, name: string, allowed: readonly T[], fallback: T): T {
  const value = textIn(env, name, fallback);
  const found = allowed.find((one) => one === value);
  if (found === undefined)
    throw new UserError(`${name} is "${value}": expected one of ${allowed.join(', ')}`);
  return found;
}
