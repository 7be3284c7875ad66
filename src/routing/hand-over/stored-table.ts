/** The storage encoding of owner tables, with and without backup owners. */
import { decodeToldTable, encodeToldTable, type EncodedToldTable } from '../../protocol/table-form.ts';
import { decodeTable, encodeTable, type EncodedTable, type OwnerTable } from '../owner-table.ts';
import { decodeCompact } from './compact-table.ts';
import { copiedTable, isCopied, toldTable, type CopiedTable } from './copied-table.ts';

/** A table with backup owners as JSON. The fields that a router needs are the same as in any other table. */
export interface EncodedCopiedTable extends EncodedTable {
  readonly copies: Omit<EncodedToldTable, 'service' | 'epoch'>;
}

/** Encodes a table of either kind for storage. */
export function encodeStored(table: OwnerTable): EncodedTable | EncodedCopiedTable {
  return isCopied(table) ? withCopies(table, encodeToldTable(toldTable(table))) : encodeTable(table);
}

/** Like `encodeStored`, for a caller that already has the wire encoding. */
export function withCopies(
  table: CopiedTable,
  { instances, gone, slots }: EncodedToldTable,
): EncodedCopiedTable {
  return { ...encodeTable(table), copies: { instances, gone, slots } };
}

/** @throws OperationError when `value` is not a table in any storage encoding */
export function decodeStored(value: unknown): OwnerTable | CopiedTable {
  const { copies, ...plain } = (value ?? {}) as Partial<EncodedCopiedTable>;
  if (copies !== undefined && 'planes' in copies) return decodeCompact(value);
  const table = decodeTable(plain);
  if (copies === undefined) return table;
  const told = decodeToldTable({ service: table.service, epoch: table.epoch, ...copies });
  return { ...table, ...copiedTable(told) };
}
