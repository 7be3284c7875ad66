/** For reading and parsing where the reason of a failure does not matter, or its message could quote a secret. */

/** Returns undefined if the synchronous function `read` throws, or with `kind`, if it throws such an error. */
export function orUndefined<T>(read: () => T, kind?: new (...args: never[]) => Error): T | undefined {
  try {
    return read();
  } catch (error) {
    if (kind === undefined || error instanceof kind) return undefined;
    throw error;
  }
}

/** Returns undefined if the text is missing or is not JSON. */
export function parseJson(text: string | undefined): unknown {
  return text === undefined ? undefined : orUndefined((): unknown => JSON.parse(text));
}
