/**
 * Reconstructs the example as it was before its last release, which renames a column: code that knows only the old
 * name, and none of that release's migrations.
 */
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';

/** The file of the code that the release changes, in the folder of the example. */
export const CHANGED_CODE = 'community/transfers.ts';
/** The release's migrations: an expand, a backfill of the old version's rows, and a contract. */
export const RELEASE_FILES = ['V4__purpose.sql', 'V5__old_purposes.sql', 'V6__no_memo.sql'] as const;
/** A version between those of both. */
export const BETWEEN = 'V3.1';

const example = fileURLToPath(new URL('../../../examples/community/', import.meta.url));

/** Both texts of the changed code. @throws when nothing in it has the new name any more */
export async function codeOfBoth(): Promise<{ readonly before: string; readonly after: string }> {
  const after = await readFile(`${example}${CHANGED_CODE}`, 'utf8');
  const before = after.replaceAll('purpose AS memo', 'memo').replaceAll('purpose', 'memo');
  if (before === after) throw new Error(`${CHANGED_CODE} does not know the column purpose`);
  return { before, after };
}
