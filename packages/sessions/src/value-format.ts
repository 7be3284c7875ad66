/** The format of session values: JSON encoding, versions and upgrades. Pure. */
import { OperationError, UserError } from '@holdfast/base';
import type { CarriedSession } from './messages.ts';

/** The size limit of a value, in characters of JSON. */
const VALUE_CHARACTERS = 8 * 1024 * 1024;

export interface SessionOptions<Value> {
  /** The version of the values' format. It starts at 1, and increases with each change. */
  readonly formatVersion?: number;
  /** Converts a value from an older version to this one. It is required from version 2 on. */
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
    throw new UserError('formatVersion of the sessions must be a positive integer');
  }
  if (formatVersion > 1 && upgrade === undefined) {
    throw new UserError(
      `formatVersion ${formatVersion} of the sessions needs upgrade, for values of older versions`,
    );
  }
  return { formatVersion, upgrade };
}

/**
 * Upgrades a session to this format, and leaves a newer one unchanged.
 * @throws OperationError
 */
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
