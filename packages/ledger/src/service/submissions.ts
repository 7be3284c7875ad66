/** Parses the bodies of append requests. Pure. */
import { LOG_NAME, MAX_ENTRIES_PER_REQUEST, MAX_LOG_NAME_LENGTH } from '../limits.ts';
import { parseNewEntry, type Rejection } from '../new-entry.ts';
import type { Submission } from '../sequencer/append-queue.ts';
import { HttpError } from './response.ts';

/** @throws HttpError */
export function logNamed(text: string): string {
  if (text.length <= MAX_LOG_NAME_LENGTH && LOG_NAME.test(text)) return text;
  throw new HttpError(
    400,
    `a log's name has at most ${MAX_LOG_NAME_LENGTH} characters: a-z, 0-9, and . _ - after the first`,
  );
}

/**
 * Parses one entry: `{ "key": "...", "payload": "..." }`.
 * @throws HttpError
 */
export function submissionOf(log: string, value: unknown): Submission {
  const entry = parseNewEntry(value);
  if ('error' in entry) throw new HttpError(entry.status, entry.error);
  return { log, ...entry };
}

/**
 * Parses `{ "entries": [...] }`. Each entry is validated separately, because they may belong to different users.
 * @throws HttpError
 */
export function submissionsOf(log: string, value: unknown): (Submission | Rejection)[] {
  const { entries } = Object(value) as { readonly entries?: unknown };
  if (!Array.isArray(entries) || entries.length === 0 || entries.length > MAX_ENTRIES_PER_REQUEST)
    throw new HttpError(400, `entries: expected a list of 1 to ${MAX_ENTRIES_PER_REQUEST} entries`);
  return entries.map(parseNewEntry).map((entry) => ('error' in entry ? entry : { log, ...entry }));
}
