/**
 * Quotes a value for an option file. Outside quotes `#` starts a comment, and a backslash starts an escape everywhere.
 */
export function quotedOption(text: string): string {
  return `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')}"`;
}
