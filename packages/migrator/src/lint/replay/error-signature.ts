/** Identifies a server error, without the values in its message. Pure. */

export interface ErrorSignature {
  /** The server's error number. See https://mariadb.com/kb/en/mariadb-error-codes/. */
  readonly code: number;
  /** The key, column or constraint that the error names, with its table if the server gives one. */
  readonly about: string;
}

const named = /`(?:[^`]|``)+`|(?:for (?:key|column)|^Column|^Field) '[^']+'/g;

export function errorSignatureOf(code: number, message: string): ErrorSignature {
  return { code, about: [...message.matchAll(named)].map(([name]) => name).join(' ') };
}

/** Another row has the same value in a unique key. */
export const duplicateEntry = 1062;

/** A foreign key references the row. */
export const rowIsReferred = 1451;

/** Errors from a unique key, either side of a foreign key, a CHECK, or the application's own routine or trigger. */
const aboutRows = new Set([duplicateEntry, rowIsReferred, 1452, 4025, 1644]);

/** Returns whether the statement itself is valid, and would work with other rows or values. */
export function isAboutRows({ code }: ErrorSignature): boolean {
  return aboutRows.has(code);
}

/** Syntax errors, and errors for unknown or duplicate names. */
const aboutNames = new Set([1050, 1051, 1054, 1060, 1061, 1064, 1072, 1091, 1146, 1304, 1305, 1359]);

/** Returns whether the error cannot be caused by any row. */
export function isAboutNames(code: number): boolean {
  return aboutNames.has(code);
}
