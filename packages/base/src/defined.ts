/** Returns the properties that are not undefined, for optional fields under `exactOptionalPropertyTypes`. */
export function defined<T extends object>(properties: T): { [K in keyof T]?: Exclude<T[K], undefined> } {
  const known: Partial<T> = {};
  // This runs in the reconcile loop's hot paths, where `Object.entries` would take five times as long.
  for (const key in properties) if (properties[key] !== undefined) known[key] = properties[key];
  return known as { [K in keyof T]?: Exclude<T[K], undefined> };
}

/** Returns undefined for an empty list, so that `defined` leaves it out. */
export function nonEmpty<List extends readonly unknown[]>(items: List): List | undefined {
  return items.length === 0 ? undefined : items;
}
