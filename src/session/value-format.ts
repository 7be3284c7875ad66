/** The form of a session's value: its JSON text, its version, and the upgrade from older versions. Pure. */
import { OperationError, UserError } from '../base/errors.ts';
import type { CarriedSession } from './carried.ts';

/** The longest value, in characters of JSON. */
const VALUE_CHARACTERS = 8 * 1024 * 1024;

export interface SessionOptions<Value> {
  /** Of the values; a whole number from 1 on, one more with each change of their form. */
  readonly formatVersion?: number;
  /** Makes a value of this version from one of an older version. Needed from version 2 on. */
  readonly upgrade?: (value: unknown, from: number) => Value;
}

export interface Format<Value> {
  readonly formatVersion: number;
  readonly upgrade: ((value: unknown, from: number) => Value) | undefined;
}

/** @throws UserError */
export function formatOf<Value>(options: SessionOptions<Value>): Format<Value> {
  const { formatVersion = 1, upgrade } = options;
  if (!Number.isSafeInteger(formatVersion) || formatVersion < 1) {
    throw new UserError('formatVersion of the sessions must be a whole number from 1 on');
  }
  if (formatVersion > 1 && upgrade === undefined) {
    throw new UserError(
      `formatVersion ${formatVersion} of the sessions needs upgrade, for values of older versions`,
    );
  }
  return { formatVersion, upgrade };
}

/** The session in this format. A session of a newer format stays as it is. @throws OperationError */
export function upgraded<Value>(
  session: CarriedSession,
  { formatVersion, upgrade }: Format<Value>,
): CarriedSession {
  if (session.formatVersion >= formatVersion) return session;
  try {
    const value = upgrade?.(JSON.parse(session.text), session.formatVersion);
    return { ...session, formatVersion, text: toText(value) };
  } catch (cause) {
    throw new OperationError(
      `A session of format ${session.formatVersion} cannot be upgraded to format ${formatVersion}`,
      { cause },
    );
  }
}

export function toText(value: unknown): string {
  const text: unknown = JSON.stringify(value);
  if (typeof text !== 'string' || value instanceof Promise) {
    throw new UserError('A session must be a JSON value; undefined from update, or delete, ends it');
  }
  if (text.length > VALUE_CHARACTERS) {
    throw new UserError(`A session must not have more than ${VALUE_CHARACTERS} characters of JSON`);
  }
  return text;
}
