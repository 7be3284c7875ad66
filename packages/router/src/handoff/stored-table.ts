/** The storage encoding of owner tables, with and without backup owners. */
import {
  decodeHandoffTable,
  encodeHandoffTable,
  type EncodedHandoffTable,
} from '@holdfast/sessions/protocol';
import { decodeTable, encodeTable, type EncodedTable, type OwnerTable } from '../owner-table.ts';
import { decodeCompact } from './compact-table.ts';
import { fromWireTable, isReplicated, toWireTable, type ReplicatedTable } from './replicated-table.ts';

/** A table with backup owners as JSON. The fields that a router needs are the same as in any other table. */
export interface EncodedReplicatedTable extends EncodedTable {
  readonly copies: Omit<EncodedHandoffTable, 'service' | 'epoch'>;
}

/** Encodes a table of either kind for storage. */
export function encodeStored(table: OwnerTable): EncodedTable | EncodedReplicatedTable {
  return isReplicated(table)
    ? withBackupOwners(table, encodeHandoffTable(toWireTable(table)))
    : encodeTable(table);
}

/** Like `encodeStored`, for a caller that already has the wire encoding. */
export function withBackupOwners(
  table: ReplicatedTable,
  { instances, gone, slots }: EncodedHandoffTable,
): EncodedReplicatedTable {
  return { ...encodeTable(table), copies: { instances, gone, slots } };
}

/** @throws OperationError when `value` is not a table in any storage encoding */
export function decodeStored(value: unknown): OwnerTable | ReplicatedTable {
  const { copies, ...plain } = (value ?? {}) as Partial<EncodedReplicatedTable>;
  if (copies !== undefined && 'planes' in copies) return decodeCompact(value);
  const table = decodeTable(plain);
  if (copies === undefined) return table;
  const decoded = decodeHandoffTable({ service: table.service, epoch: table.epoch, ...copies });
  return { ...table, ...fromWireTable(decoded) };
}
