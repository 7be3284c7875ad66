/** The comment that precedes every migration statement, so that it can be found in the process list. */
export const statementTag = '/* holdfast migration */';

/** Adds the tag on the same line, so that line numbers in the server's errors still match the file. */
export function tagged(sql: string): string {
  return `${statementTag} ${sql}`;
}
