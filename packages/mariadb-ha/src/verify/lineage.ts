/**
 * Remembers which copies of a table were found equal since its last schema change. Such copies have the same origin, which is
 * the mark (see table-marks.ts) of the copy that they were first compared with. Every member stores the origins of all, so they
 * survive restarts and failovers, and losing them only causes another comparison. Pure.
 */
import type { Marks } from './table-marks.ts';

/** The origin of each mark that was compared, or `INHERITED`. */
export type Lineage = Readonly<Record<string, string>>;

/** The copy is not known to equal another, and no schema change that Holdfast has witnessed is to blame. */
export const INHERITED = '';

export function inherited(marks: Marks): Lineage {
  return Object.fromEntries(Object.values(marks).map((mark) => [mark, INHERITED]));
}

/** Returns whether two copies are known to have come out of their last schema change alike. */
export function areAlike(lineage: Lineage, own: string, other: string | undefined): boolean {
  return other !== undefined && originOf(lineage, own) === originOf(lineage, other);
}

/** Returns whether a schema change that Holdfast has witnessed, rather than an older one, may have made two copies differ. */
export function isNewChange(lineage: Lineage, own: string, other: string | undefined): boolean {
  return !areAlike(lineage, own, other) && [own, other ?? own].some((mark) => lineage[mark] === undefined);
}

/** Returns the files of the primary's tables that another server is not known to have alike. */
export function unverifiedFiles(lineage: Lineage, own: Marks, other: Marks): string[] {
  return Object.keys(own).filter((file) => !areAlike(lineage, own[file] ?? '', other[file]));
}

/** Returns only the entries to add when two copies are found equal, because a copy of the lineage for each table would be quadratic. */
export function equalEntries(lineage: Lineage, own: string, other: string): Lineage {
  const origin = originOf(lineage, own);
  return { [own]: origin, [other]: origin };
}

/** Returns the marks that another server has too, because one is a clone of the other. */
export function sharedMarks(own: Marks, other: Marks): string[] {
  return Object.entries(own).flatMap(([file, mark]) => (other[file] === mark ? [mark] : []));
}

/** Adds marks without an origin, so that they are no longer a new change. */
export function withKnown(lineage: Lineage, marks: readonly string[]): Lineage {
  return { ...Object.fromEntries(marks.map((mark) => [mark, INHERITED])), ...lineage };
}

/** Adds what another member knows. */
export function merged(own: Lineage, other: Lineage): Lineage {
  const compared = Object.entries(own).filter(([, origin]) => origin !== INHERITED);
  return { ...own, ...other, ...Object.fromEntries(compared) };
}

/** Forgets the marks that no server has any more. */
export function pruned(lineage: Lineage, servers: readonly Marks[]): Lineage {
  const present = new Set(servers.flatMap((marks) => Object.values(marks)));
  return Object.fromEntries(Object.entries(lineage).filter(([mark]) => present.has(mark)));
}

function originOf(lineage: Lineage, mark: string): string {
  const origin = lineage[mark] ?? INHERITED;
  return origin === INHERITED ? mark : origin;
}
