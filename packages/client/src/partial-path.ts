/** Returns the path that a dump has until it is complete. */
export function partialPath(path: string): string {
  return `${path}.${process.pid}.partial`;
}
