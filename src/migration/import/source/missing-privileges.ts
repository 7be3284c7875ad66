/** A server hides the tables, triggers, events and routines that an account has no privilege for, so a copy would lack them. Pure. */

const NEEDED = ['SELECT', 'SHOW VIEW', 'TRIGGER', 'EVENT'];
/** Each of these lists the routines. Reading one of another account takes more, but that failure is not silent. */
const FOR_ROUTINES = ['EXECUTE', 'ALTER ROUTINE', 'CREATE ROUTINE', 'SHOW_ROUTINE'];

/** @param grants the rows of SHOW GRANTS */
export function missingPrivileges(grants: readonly string[], database: string): string[] {
  const held = privilegesOn(grants, database);
  if (held.includes('ALL PRIVILEGES')) return [];
  const seesRoutines =
    FOR_ROUTINES.some((one) => held.includes(one)) || privilegesOn(grants, '').includes('SELECT');
  return [...NEEDED.filter((one) => !held.includes(one)), ...(seesRoutines ? [] : ['EXECUTE'])];
}

function privilegesOn(grants: readonly string[], database: string): string[] {
  return grants.flatMap((grant) => {
    const [, list, pattern = '%'] = /^GRANT ([A-Z_, ]+) ON (?:\*|`((?:[^`]|``)+)`)\.\* TO /.exec(grant) ?? [];
    return list !== undefined && isLike(database, pattern.replaceAll('``', '`')) ? list.split(/, ?/) : [];
  });
}

function isLike(name: string, pattern: string): boolean {
  const source = pattern.replaceAll(
    /\\?[^]/g,
    (part) => ({ '%': '.*', _: '.' })[part] ?? part.slice(-1).replace(/\W/, '\\$&'),
  );
  return new RegExp(`^${source}$`).test(name);
}
