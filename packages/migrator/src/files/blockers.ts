/** Finds the blockers that prevent pending files from running. Pure. */

import type { MigrationFile, MigrationSet } from './migration-set.ts';

/** Returns why `pending` cannot run, in version order and with locations. It is empty if they can. */
export function blockersOf(
  { format }: Pick<MigrationSet, 'format'>,
  pending: readonly MigrationFile[],
): string[] {
  const found = pending.flatMap(({ obstacles = [] }) => obstacles);
  return format === 'dbmate' ? [...found, ...otherOrder(pending)] : found;
}

/** dbmate runs files in name order, where 10 comes before 9. Leading zeros fix that without changing the version. */
function otherOrder(files: readonly MigrationFile[]): string[] {
  return files.flatMap(({ file }, index) => {
    const before = files[index - 1]?.file;
    return before === undefined || before < file
      ? []
      : [
          `${file}: dbmate would run it before ${before}, by name, and Holdfast after it, by number: ` +
            'give all numbers the same length, with leading zeros',
        ];
  });
}
