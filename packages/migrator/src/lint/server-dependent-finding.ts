/** Reports a statement whose result can depend on the server, with its cost and a cheaper way. Pure. */

import { counted } from '@holdfast/base/text';
import type { ServerDependence } from '@holdfast/mariadb/compare';
import type { SeveralServers } from '@holdfast/mariadb/options';
import type { SchemaChange } from '../schema/schema-difference.ts';
import { megabyte, type TableSizes } from '../schema/table-sizes.ts';
import { dependenceOf, safeRewrites, settingsIn } from '../tables/statement-dependence.ts';
import type { FindingInput } from './finding.ts';

export interface ChangeContext {
  /** The file's statements before it. */
  readonly earlier: readonly string[];
  /** What the statement changed on the shadow. */
  readonly changed: SchemaChange;
  /** The sizes of the live tables. They are undefined without a live database. */
  readonly sizes: TableSizes | undefined;
  /** It is undefined for a single server, an external one, and where it is not known. */
  readonly topology: SeveralServers | undefined;
}

/** It is a warning, because only a run knows whether the table has rows that users can read. */
export function serverDependentFinding(sql: string, context: ChangeContext): FindingInput[] {
  const { changed, topology, earlier } = context;
  const circumstances = { isGalera: topology === 'galera', changedSettings: settingsIn(earlier) };
  const found = dependenceOf(sql, changed, circumstances);
  if (!found) return [];
  const message = `${found.table.name} can differ between servers, because ${found.reason}. ${costOf(found, context)}`;
  return [{ rule: 'server-dependent', severity: 'warning', message, rewrite: safeRewrites[found.cause] }];
}

function costOf({ table, cause }: ServerDependence, { sizes, topology }: ChangeContext): string {
  const rows = table.schema === undefined ? sizes?.get(table.name)?.rows : undefined;
  const bytes = sizes && [...sizes.values()].reduce((sum, size) => sum + size.bytes, 0);
  const compared = rows === undefined ? '' : ` (about ${counted(rows, 'row')})`;
  const cloned = bytes === undefined ? '' : ` (${Math.ceil(bytes / megabyte)} MB)`;
  // The backup process sees only the statement's text, and the binary log has the fractions.
  const backup = cause === 'setting' || cause === 'fraction' ? '' : '. With backups, it takes a base backup';
  return `${topology === undefined ? 'With several servers, ' : 'Here '}a run refuses it while users can read the table's rows. If it is allowed, Holdfast compares the table${compared} and re-clones the whole database${cloned} on each server that differs, while switchovers wait${backup}`;
}
