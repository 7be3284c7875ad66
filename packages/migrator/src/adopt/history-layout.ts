/** Recognizes other tools' history tables by their columns. Pure. */

import type { ForeignTool } from './foreign-history.ts';

/** Returns the tool whose history table has these lower-case columns. */
export function toolOf(columns: ReadonlySet<string>): ForeignTool | undefined {
  if (columns.has('installed_rank') && columns.has('checksum')) return 'flyway';
  if (!columns.has('version')) return undefined;
  if (columns.has('dirty')) return columns.size === 2 ? 'golang-migrate' : undefined;
  return columns.size === 1 ? 'dbmate' : undefined;
}

/**
 * Recognizes a history table in the output of SHOW CREATE TABLE. It stays after an adoption and no migration creates
 * it, so it is not part of the schema.
 */
export function isForeignHistory(definition: string): boolean {
  const columns = [...definition.matchAll(/^ {2}`([^`]+)` /gm)].map(([, name = '']) => name.toLowerCase());
  const tool = toolOf(new Set(columns));
  // A table with only a `version` column could be anything, so its name must match too.
  return tool === 'dbmate' ? /^CREATE TABLE `\w*migration\w*`/i.test(definition) : tool !== undefined;
}
