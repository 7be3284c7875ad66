/**
 * Checks that the fields of an entry have their exact form. The hashes cover the fields joined together, so without this check
 * characters could be moved from one field into its neighbour unnoticed. Pure.
 */
import { payloadHash, SALT_BYTES, type Entry, type Receipt } from './entry.ts';
import { isKey, isText } from './new-entry.ts';

type Fields = Readonly<Record<string, unknown>>;

const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$/;
const HASH = /^[0-9a-f]{64}$/;
const SALT = new RegExp(`^[0-9a-f]{${2 * SALT_BYTES}}$`);
const ENTRY_FIELDS: readonly string[] = [
  'seq',
  'time',
  'key',
  'payload',
  'salt',
  'hash',
] satisfies (keyof Entry)[];

/** Returns the name of a leaf's first malformed field. */
export function malformedLeafField(value: Omit<Receipt, 'log'>): string | undefined {
  const { seq, time, key, hash } = Object(value) as Fields;
  if (!Number.isSafeInteger(seq) || Number(seq) < 1) return 'seq';
  if (!matches(time, TIME)) return 'time';
  if (!isKey(key)) return 'key';
  return matches(hash, HASH) ? undefined : 'hash';
}

/** Validates an untrusted entry by itself. `name` identifies it in the message, as in `entry 7`. */
export function entryProblem(entry: Entry, name: string): string | undefined {
  const field = malformedLeafField(entry);
  if (field !== undefined) return `the ${field} of ${name} is malformed`;
  if (Object.keys(entry).some((key) => !ENTRY_FIELDS.includes(key)))
    return `${name} has a field that no signature covers`;
  return hasItsPayload(entry) ? undefined : `the payload of ${name} is not the one that was appended`;
}

/** An erased entry has neither payload nor salt. Every other entry has both, and they lead to its hash. */
export function hasItsPayload({ payload, salt, hash }: Entry): boolean {
  if (payload === null && salt === null) return true;
  return isText(payload) && matches(salt, SALT) && payloadHash(salt, payload) === hash;
}

function matches(value: unknown, form: RegExp): value is string {
  return typeof value === 'string' && form.test(value);
}
