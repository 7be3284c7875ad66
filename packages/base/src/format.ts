/** Formats numbers, lists and durations for people. Pure. */

/**
 * Returns `1 session` or `2 sessions`.
 * @param many the plural; the default appends an s
 */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** This many names are listed, and the rest are only counted. */
const NAMES_LISTED = 5;

/** Returns `login-1, login-2 and login-3`. A long list ends in `and 4 more`. */
export function listed(names: readonly string[]): string {
  const more = names.length - NAMES_LISTED;
  const parts = more > 1 ? [...names.slice(0, NAMES_LISTED), `${more} more`] : names;
  return parts.length < 2 ? parts.join('') : `${parts.slice(0, -1).join(', ')} and ${parts.at(-1) ?? ''}`;
}

/** Returns a duration such as `0.4 s`, `12 s`, `3 min` or `2 h`. */
export function duration(ms: number): string {
  if (ms < 10_000) return `${(ms / 1000).toFixed(1)} s`;
  if (ms < 120_000) return `${Math.round(ms / 1000)} s`;
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`;
}

/** Escapes control and formatting characters, so that untrusted text cannot act on a terminal. */
export function printable(text: string): string {
  return text.replaceAll(
    /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu,
    (character) => `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`,
  );
}

/** Returns a time in RFC 3339 and UTC, with milliseconds only if it has any. */
export function timeText(ms: number): string {
  return new Date(ms).toISOString().replace('.000Z', 'Z');
}

/** Returns a share such as 0.25 as `25 %`. */
export function percent(share: number): string {
  return `${Math.round(share * 100)} %`;
}

export function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}

/** Orders texts by their code units, which is the same in every locale. */
export function byCode(a = '', b = ''): number {
  return Number(a > b) - Number(a < b);
}

export function firstLine(text: string): string {
  return text.trim().split('\n', 1).join('');
}
