/** Finds the tables that a restore cannot bring back as they are. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { listDatabases, type ServerSession } from '@holdfast/mariadb';
import { hexText, type TableName } from '@holdfast/mariadb/sql';

export interface OmittedTable {
  readonly table: string;
  /** Unset for the main database. */
  readonly database?: string | undefined;
  readonly cause: 'memory' | 'galera' | 'directory' | 'csv';
}

/** A table with the name that its files begin with, as `DATABASE.TABLE`. */
export type OmittedFiles = OmittedTable & { readonly files: string };

/** @param main the main database; the others are searched too */
export async function readOmittedTables(
  session: ServerSession,
  data: string,
  main: string,
): Promise<OmittedFiles[]> {
  const found: OmittedFiles[] = [];
  for (const database of await listDatabases(session, main))
    for (const table of await omittedIn(session, data, database))
      found.push(database === main ? table : { ...table, database });
  return found;
}

/** Returns whether a table is one of the omitted ones. */
export function isOmitted(
  { schema, name }: TableName,
  omitted: readonly Pick<OmittedTable, 'table' | 'database'>[],
  main: string,
): boolean {
  return omitted.some(({ table, database = main }) => table === name && database === schema);
}

/** It reads only definition files, because opening a MEMORY table can write a TRUNCATE to the binary log. */
async function omittedIn(session: ServerSession, data: string, database: string): Promise<OmittedFiles[]> {
  const tables = await session.rows(
    `SELECT TABLE_NAME AS name, ENGINE AS engine, ${fileName('TABLE_SCHEMA')} AS folder, ${fileName('TABLE_NAME')} AS file
     FROM information_schema.TABLES WHERE TABLE_SCHEMA = ${hexText(database)} AND ENGINE <> 'InnoDB' ORDER BY 1`,
  );
  const [first] = tables;
  if (first === undefined) return [];
  const isGalera = (await session.rows("SHOW GLOBAL VARIABLES LIKE 'wsrep_on'"))[0]?.['Value'] === 'ON';
  const links = (await readdir(join(data, String(first['folder'])), { withFileTypes: true }))
    .filter((entry) => entry.isSymbolicLink())
    .map(({ name }) => name.split(/[#.]/)[0]);
  const causeOf = (engine: string, file: string): OmittedTable['cause'] | undefined => {
    if (engine === 'MEMORY') return 'memory';
    // mariadb-backup fails altogether on an Aria file behind a link.
    if (engine === 'Aria' && links.includes(file)) return 'directory';
    if (isGalera) return 'galera';
    // A replay does not always find the row that an UPDATE or a DELETE has logged.
    return engine === 'CSV' ? 'csv' : undefined;
  };
  return tables.flatMap(({ name, engine, folder, file }) => {
    const cause = causeOf(String(engine), String(file));
    return cause === undefined ? [] : [{ table: String(name), cause, files: `${folder}.${file}` }];
  });
}

function fileName(column: string): string {
  return `CONVERT(CAST(CONVERT(${column} USING filename) AS BINARY) USING ascii)`;
}

/** Returns the arguments with which mariadb-backup skips the tables that it cannot copy. Pure. */
export function exclusionArguments(tables: readonly OmittedFiles[]): string[] {
  // The names of files are encoded, so the dot after the database is their only special character.
  const patterns = tables
    .filter(({ cause }) => cause === 'directory')
    .map(({ files }) => `^${files.replace('.', '[.]')}(#.*)?$`);
  return patterns.length === 0 ? [] : [`--tables-exclude=${patterns.join()}`];
}
