/** Builds the data of a service's owner table ConfigMap: the table and its recent history. Pure. */
import { orUndefined } from '../../../../base/src/or-undefined.ts';
import { OperationError } from '../../../../base/src/errors.ts';
import { encodeStored } from '../../../../router/src/handoff/stored-table.ts';
import type { OwnerTable } from '../../../../router/src/owner-table.ts';
import { decodeStoredText, HISTORY_KEY, TABLE_KEY } from '../../../../router/src/router/published-structure.ts';
import { parseHistoryText, withChange, type TableChange } from '../../../../router/src/table-history.ts';

export interface NextTable extends Pick<TableChange, 'at' | 'reason'> {
  readonly table: OwnerTable;
  /** The table's storage encoding, if the caller has already computed it. */
  readonly stored?: object;
}

/** @param published the ConfigMap's current data, if it exists */
export function ownersData(
  published: Readonly<Record<string, string>> | undefined,
  { table, stored, at, reason }: NextTable,
  decode = decodeStoredText,
): Record<string, string> {
  const { [TABLE_KEY]: text, [HISTORY_KEY]: history } = published ?? {};
  // A corrupt table counts as missing.
  const before = text === undefined ? undefined : orUndefined(() => decode(text), OperationError);
  const changes = withChange(parseHistoryText(history), before, table, { at, reason });
  return {
    [TABLE_KEY]: JSON.stringify(stored ?? encodeStored(table)),
    [HISTORY_KEY]: JSON.stringify(changes),
  };
}
