/** Checks an entry that is to be appended. The client and the ledger apply the same rules. Pure. */
import { MAX_KEY_LENGTH, MAX_PAYLOAD_BYTES } from './limits.ts';

export interface NewEntry {
  /** The idempotency key, which identifies the entry in its log permanently. */
  readonly key: string;
  readonly payload: string;
}

/** Why an entry is refused, with the HTTP status for it. */
export interface Rejection {
  readonly status: 400 | 413;
  readonly error: string;
}

export function parseNewEntry(value: unknown): NewEntry | Rejection {
  const { key, payload } = Object(value) as { readonly key?: unknown; readonly payload?: unknown };
  if (!isKey(key)) return { status: 400, error: `key: expected a text of 1 to ${MAX_KEY_LENGTH} characters` };
  if (!isText(payload))
    return { status: 400, error: 'payload: expected a text; write JSON as a text, too, and bytes in base64' };
  const bytes = Buffer.byteLength(payload);
  if (bytes <= MAX_PAYLOAD_BYTES) return { key, payload };
  return {
    status: 413,
    error: `payload: it has ${bytes} bytes, and the limit is ${MAX_PAYLOAD_BYTES}`,
  };
}

export function isKey(value: unknown): value is string {
  if (!isText(value) || value === '') return false;
  // The limit is in code points, and each takes one or two UTF-16 units.
  const most = MAX_KEY_LENGTH;
  return value.length <= most || (value.length <= 2 * most && Array.from(value).length <= most);
}

/** A lone surrogate would be stored and hashed as U+FFFD, so two different texts would get one hash. */
export function isText(value: unknown): value is string {
  return typeof value === 'string' && value.isWellFormed();
}
