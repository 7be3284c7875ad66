/** Ignores partitions that a database rotates by itself, such as one for each day. Pure. */

const rolling = /\b(?:ADD|DROP|REORGANIZE|EXCHANGE|CONVERT)\s+PARTITION\b/i;
/** The partition list ends a table's definition. */
const list = /(\n PARTITION BY [^]*?)\n\(PARTITION [^]*\)$/;

/**
 * Returns a function that strips the partition list from a definition, if any event or procedure changes partitions.
 * Pass both the live and the expected schema, because the account may not see the routine in one, and the other may
 * lack it.
 */
export function withoutRolledPartitions(
  ...schemas: Iterable<readonly [object: string, definition: string]>[]
): (definition: string) => string {
  const areRolled = schemas
    .flatMap((schema) => [...schema])
    .some(([object, text]) => /^(?:event|procedure) /.test(object) && rolling.test(text));
  return (definition) => (areRolled ? definition.replace(list, '$1') : definition);
}
