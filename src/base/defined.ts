/** The properties that have a value: what is not known is left out, not written as undefined. */
export function defined<T extends object>(properties: T): { [K in keyof T]?: Exclude<T[K], undefined> } {
  const known: Partial<T> = {};
  // Called in every loop of a round: lists of entries would take five times as long.
  for (const key in properties) if (properties[key] !== undefined) known[key] = properties[key];
  return known as { [K in keyof T]?: Exclude<T[K], undefined> };
}
