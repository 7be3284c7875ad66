/** Builds the data of a service's owner table ConfigMap: the table and its recent history. Pure. */
import { OperationError, orUndefined } from '@holdfast/base';
import { encodeStored } from '@holdfast/router/handoff';
import { decodeStoredText, HISTORY_KEY, TABLE_KEY } from '@holdfast/router/plan';
import { parseHistoryText, withChange, type OwnerTable, type TableChange } from '@holdfast/router/tables';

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
