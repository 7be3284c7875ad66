/**
 * Detaches InnoDB tables with a DATA DIRECTORY from that folder. A base backup has their data, but also a link to the live server's
 * file, which a restore must never open.
 */
import { readdir, rm } from 'node:fs/promises';
import { join, relative } from 'node:path';
import type { ServerSession } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';

/** @returns the tables, as `DATABASE/TABLE` in the encoding of file names */
export async function removeLinks(data: string): Promise<string[]> {
  const links = (await readdir(data, { recursive: true, withFileTypes: true }))
    .filter(({ name }) => name.endsWith('.isl'))
    .map(({ parentPath, name }) => join(parentPath, name));
  for (const link of links) await rm(link);
  return [...new Set(links.map((link) => relative(data, link).replace(/[#.].*/, '')))];
}

/** InnoDB still takes such a table for a linked one, and would crash when it rebuilds it in place. */
export async function rebuildUnlinked(session: ServerSession, tables: readonly string[]): Promise<void> {
  for (const files of tables) {
    const names: string[] = [];
    for (const file of files.split('/'))
      names.push(
        await session.text(
          `CONVERT(CONVERT(x'${Buffer.from(file).toString('hex')}' USING filename) USING utf8mb4)`,
        ),
      );
    // A table that a schema change was building has no definition.
    if (names.includes('')) continue;
    await session.run(
      `SET STATEMENT foreign_key_checks = 0, check_constraint_checks = 0, sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'
       FOR ALTER TABLE ${names.map(quotedName).join('.')} FORCE, ALGORITHM = COPY`,
    );
  }
}
