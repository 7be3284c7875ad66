/** Quotes names and values for SQL text, in ways that do not depend on the session. Pure. */

/** Quotes an identifier with backticks, which works in every sql_mode. */
export function quotedName(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}

/** Returns a string literal in hex, which needs no escaping in any sql_mode or character set. */
export function hexText(text: string): string {
  return `_utf8mb4 x'${Buffer.from(text).toString('hex')}'`;
}

export interface TableName {
  readonly schema: string;
  readonly name: string;
}

export function qualifiedName({ schema, name }: TableName): string {
  return `${quotedName(schema)}.${quotedName(name)}`;
}
