/** An owner table as text, as it is published for routers that follow it without the controller. */
import { OperationError, parseJson } from '@holdfast/base';
import { decodeTable, type OwnerTable } from '../owner-table.ts';
import type { ReplicatedTable } from './replicated-table.ts';
import { decodeStored } from './stored-table.ts';

/** The key that holds an `EncodedTable` in a stateful service's owner table ConfigMap. */
export const TABLE_KEY = 'table';
/** The key in the same ConfigMap that holds the table's recent history, as JSON. */
export const HISTORY_KEY = 'history';

/**
 * Decodes a table without its backup owners, which only instances need.
 * @throws OperationError when the text is not a valid table
 */
export function decodeTableText(text: string): OwnerTable {
  const { copies: _, ...table } = (json(text) ?? {}) as { copies?: unknown };
  return decodeTable(table);
}

/**
 * Like `decodeTableText`, but includes the backup owners of a service with handoff.
 * @throws OperationError
 */
export function decodeStoredText(text: string): OwnerTable | ReplicatedTable {
  return decodeStored(json(text));
}

function json(text: string): unknown {
  const value = parseJson(text);
  if (value !== undefined) return value;
  throw new OperationError('The configuration published for the routers is not JSON');
}
