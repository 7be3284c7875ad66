/** Classifies data changes that are harmless although a recorded statement shows them. Pure. */

import type { WriteEffect } from './effect.ts';

export interface RowChanges {
  /** Rows were only inserted, so counts and sums are expected to change. */
  readonly isAdding: boolean;
  /** Rows were only deleted, so a DELETE is expected to find fewer. */
  readonly isRemoving: boolean;
  /** All changed rows are synthetic, so it is unknown whether real rows would be affected. */
  readonly isMadeUp: boolean;
}

export const noRowChanges: RowChanges = { isAdding: false, isRemoving: false, isMadeUp: false };

/** @param madeUp the tables with synthetic rows */
export function rowChangesOf(effect: WriteEffect, madeUp: readonly string[]): RowChanges {
  if (effect.length === 0) return noRowChanges;
  return {
    isAdding: effect.every(({ action }) => action === 'insert'),
    isRemoving: effect.every(({ action }) => action === 'delete'),
    isMadeUp: effect.every(({ table }) => madeUp.includes(table)),
  };
}

/** Returns whether a statement that had the effect `before` may now read and write different rows. */
export function isExcused({ isAdding, isRemoving }: RowChanges, before: WriteEffect): boolean {
  const onlyDeletes = before.length > 0 && before.every(({ action }) => action === 'delete');
  return isAdding || (isRemoving && onlyDeletes);
}
