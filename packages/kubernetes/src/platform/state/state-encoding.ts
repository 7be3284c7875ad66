/**
 * Encodes the controller's state as the data of a ConfigMap, which is limited to 1 MiB. Entries stay plain JSON while
 * they fit, so that people and older Holdfast versions can read them. Beyond that they are compressed, and as a last
 * resort the oldest releases are dropped. Pure.
 */
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { orUndefined, parseJson } from '@holdfast/base';

/** The capacity of a ConfigMap in bytes, with room left for the keys. */
const MAX_DATA_BYTES = 1_000_000;
/** The size limit for a decompressed entry, in bytes. Holdfast never writes a larger one. */
const MAX_ENTRY_BYTES = 64 * 1024 ** 2;
const COMPRESSED = 'brotli:';

export interface StateEntries {
  /** The entries other than the history, as JSON. */
  readonly entries: Readonly<Record<string, string>>;
  /** Past releases, oldest first. */
  readonly history: readonly unknown[];
}

export function encodeStateData({ entries, history }: StateEntries): Record<string, string> {
  const data = (rest: Readonly<Record<string, string>>, past: string): Record<string, string> => ({
    ...rest,
    history: past,
  });
  const text = JSON.stringify(history);
  const plain = data(entries, text);
  if (fits(plain)) return plain;
  const withHistory = data(entries, compressed(text));
  if (fits(withHistory)) return withHistory;
  const small = Object.fromEntries(Object.entries(entries).map(([key, value]) => [key, compressed(value)]));
  const all = data(small, withHistory['history'] ?? '');
  return fits(all) || history.length === 0 ? all : encodeStateData({ entries, history: history.slice(1) });
}

/** Decompresses an entry. An entry that is not compressed or is corrupt is returned unchanged. */
export function stateEntryText(entry: string): string {
  if (!entry.startsWith(COMPRESSED)) return entry;
  const bytes = Buffer.from(entry.slice(COMPRESSED.length), 'base64');
  const text = orUndefined(() =>
    brotliDecompressSync(bytes, { maxOutputLength: MAX_ENTRY_BYTES }).toString(),
  );
  // The caller will find that a damaged entry is not valid JSON.
  return text ?? entry;
}

/** Returns the value of an entry, or undefined if it is absent or corrupt. */
export function stateEntryValue(entry: string | undefined): unknown {
  if (entry === undefined) return undefined;
  // Losing this state is tolerable, because the desired spec is in the App.
  return parseJson(stateEntryText(entry));
}

function fits(data: Readonly<Record<string, string>>): boolean {
  return Object.values(data).reduce((sum, text) => sum + Buffer.byteLength(text), 0) <= MAX_DATA_BYTES;
}

/** The large window spans several releases, which differ very little. */
function compressed(text: string): string {
  const params = { [constants.BROTLI_PARAM_QUALITY]: 5, [constants.BROTLI_PARAM_LGWIN]: 24 };
  return COMPRESSED + brotliCompressSync(text, { params }).toString('base64');
}
