/** Describes a log whose state in the database does not extend what was signed. Pure. */
import { OperationError } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import type { Divergence } from './client/divergence.ts';

/** A log was truncated or altered. Only an operator can decide how to continue. */
export class LogChanged extends OperationError {}

export const REPAIR_ADVICE =
  "repair the log's rows in the tables holdfast_ledger_*, which contradict each other, or delete all of them";

export function whatChanged({ log, had, has }: Divergence): string {
  const what =
    has < had
      ? `it had ${counted(had, 'entry', 'entries')}, and the database has ${has === 0 ? 'none' : has} of them`
      : `its first ${had} entries are not those that it had`;
  return `the log ${log} was shortened or changed: ${what}`;
}

/** Describes the receipts that become invalid if the log continues from the database's contents. */
export function lostReceipts({ had, has, time }: Divergence): string {
  // A different root shows that some entry differs, but not which one.
  if (has >= had) return `any of the receipts 1 to ${had} may be lost`;
  const lost = has + 1 === had ? `receipt ${had} is lost` : `receipts ${has + 1} to ${had} are lost`;
  return time === undefined ? lost : `${lost}, as is every receipt with a time after ${time}`;
}

/** @param place where the first log's checkpoint is stored */
export function haltReason(first: Divergence, others: number, place: string): string {
  const more = others === 0 ? '' : ` The same holds for ${counted(others, 'other log')}.`;
  const otherwise = first.isDamaged
    ? `Or ${REPAIR_ADVICE}, and then`
    : `Or give up what is missing (${lostReceipts(first)}), and`;
  return (
    `${whatChanged(first)}.${more} Nothing is appended or signed. Bring back the database that has the entries. ` +
    `${otherwise} continue under a new origin: run \`holdfast ledger new-origin\`, or remove ${place}`
  );
}
