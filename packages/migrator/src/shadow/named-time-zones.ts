/** Finds the time zones that SQL text names. The shadow loads only those, and only if the live server has any. Pure. */

/** Longer statements are assumed to be data. */
const mostCharacters = 20_000;
const quotedName = /(['"])([A-Za-z][\w+-]*(?:\/[\w+-]+)*)\1/g;

/** Returns the distinct time zones in `texts` and `names`. */
export function timeZonesIn(texts: readonly string[], names: readonly unknown[] = []): string[] {
  const relevant = texts.filter((text) => text.length < mostCharacters && /time_zone|convert_tz/i.test(text));
  const found = relevant.flatMap((text) => [...text.matchAll(quotedName)].map(([, , name = '']) => name));
  return [...new Set([...names.map(String), ...found])].filter(isTimeZone);
}

function isTimeZone(name: string): boolean {
  try {
    const { timeZone } = new Intl.DateTimeFormat('en', { timeZone: name }).resolvedOptions();
    return !/^[+-]/.test(timeZone);
  } catch {
    // Intl throws for any other word.
    return false;
  }
}
