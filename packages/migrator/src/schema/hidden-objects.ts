/**
 * Identifies the parts of a schema that an account may not see. The server silently omits or blanks them, which would
 * look like drift. Pure, except for reading the grants.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { ObjectDifference } from './schema-difference.ts';
import { inPlainMode } from '../sql/plain-output.ts';

/** Returns the rows of SHOW GRANTS. */
export async function readGrants(connection: Connection): Promise<string[]> {
  const [rows] = await connection.query<RowDataPacket[]>(inPlainMode('SHOW GRANTS'));
  return rows.map((row) => String(Object.values(row)[0]));
}

/** Returns the privileges that apply to the whole database. */
function privilegesOn(database: string, grants: readonly string[]): Set<string> {
  const rights = grants.flatMap((grant) => {
    const [, list = '', on = ''] = /^GRANT (.+?) ON (`(?:[^`]|``)+`\.\*|\*\.\*) TO /.exec(grant) ?? [];
    return on === '*.*' || isNamed(database, on.slice(1, -3)) ? list.split(', ') : [];
  });
  return new Set(rights);
}

/** A grant names databases with a LIKE pattern. */
function isNamed(database: string, pattern: string): boolean {
  const parts = pattern.replaceAll('``', '`').match(/\\?[^]/g) ?? [];
  const expression = parts.map((part) => {
    if (part === '%') return '[^]*';
    return part === '_' ? '[^]' : part.replace(/^\\(?=.)/, '').replace(/[\\^$.*+?()[\]{}|]/, String.raw`\$&`);
  });
  return new RegExp(`^${expression.join('')}$`).test(database);
}

export interface VisibleDrift {
  /** The real differences. */
  readonly drift: readonly ObjectDifference[];
  /** Messages about what cannot be compared, each with the missing privilege. */
  readonly unseen: readonly string[];
}

/** Separates real differences from objects that the account may not see. Each `found` is what the account sees. */
export function separateHidden(
  differences: readonly ObjectDifference[],
  database: string,
  grants: readonly string[],
): VisibleDrift {
  const rights = privilegesOn(database, grants);
  const lacks = (right: string): boolean => !rights.has(right) && !rights.has('ALL PRIVILEGES');
  const drift: ObjectDifference[] = [];
  const unseen: string[] = [];
  for (const difference of differences) {
    const right = missingPrivilege(difference, lacks);
    if (right === undefined) drift.push(difference);
    // A routine's parameters are reported with the routine.
    else if (!difference.object.startsWith('parameter '))
      unseen.push(unseenText(difference.object, right, database));
  }
  return { drift, unseen };
}

/** Reading this table is required to see the bodies of other accounts' routines. */
const routineTable = 'mysql.proc';

function missingPrivilege(
  { object, found, expected }: ObjectDifference,
  lacks: (right: string) => boolean,
): string | undefined {
  const absent = (right: string): string | undefined =>
    found === undefined && lacks(right) ? right : undefined;
  switch (object.slice(0, object.indexOf(' '))) {
    case 'view':
      return found !== undefined && /^VIEW_DEFINITION: $/m.test(found) ? 'SHOW VIEW' : undefined;
    case 'trigger':
      return absent('TRIGGER');
    case 'event':
      return absent('EVENT');
    case 'parameter':
      return absent('EXECUTE');
    case 'function':
    case 'procedure':
      return expected !== undefined && found !== undefined && !/^ROUTINE_DEFINITION: /m.test(found)
        ? routineTable
        : absent('EXECUTE');
    default:
      return undefined;
  }
}

function unseenText(object: string, right: string, database: string): string {
  return `${object}: this account may not see how it is defined, which needs ${grantOf(right, database)}`;
}

/** Formats a privilege as it appears in a GRANT. */
function grantOf(right: string, database: string): string {
  return right === routineTable ? `SELECT ON ${routineTable}` : `${right} ON ${database}.*`;
}

const privilegesByKind: Readonly<Record<string, string>> = {
  VIEW: 'SHOW VIEW',
  TRIGGER: 'TRIGGER',
  EVENT: 'EVENT',
  FUNCTION: routineTable,
  PROCEDURE: routineTable,
};

/** Returns the privilege that SHOW CREATE needs for this kind of object, as it appears in a GRANT. */
export function privilegeToShow(kind: string, database: string): string {
  return grantOf(privilegesByKind[kind] ?? 'SELECT', database);
}
