/** For reading and parsing where the reason of a failure does not matter, or its message could quote a secret. */

/** Returns undefined if the synchronous function `read` throws. */
export function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** Returns undefined if the text is missing or is not JSON. */
export function parseJson(text: string | undefined): unknown {
  return text === undefined ? undefined : orUndefined((): unknown => JSON.parse(text));
}
