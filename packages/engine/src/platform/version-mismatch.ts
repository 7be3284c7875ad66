/** Compares versions of Holdfast, and says which may run beside this one. Pure. */
import { compareVersions as compareSemVer, validate } from 'compare-versions';

/** Stands for the version of a controller that is too old to report one. */
export const UNREPORTED = 'of unknown version';

/** The oldest release whose running processes this one works with. Stored data of any release opens. */
export const OLDEST_RUNNING = '0.5.0';

export function isTooOld(version: string): boolean {
  return compareVersions(version, OLDEST_RUNNING) < 0;
}

export interface VersionMismatch {
  /** A sentence that names each component and its version. */
  readonly found: string;
  readonly remedy: string;
  /** The controller cannot be upgraded in place by this version. */
  readonly isTooOld: boolean;
}

/**
 * Compares in SemVer order, and is negative when `a` is older. A pre-release precedes its release, and build metadata
 * is ignored. What is not a version, such as a label that was edited, is older than every release.
 */
export function compareVersions(a: string, b: string): number {
  return compareSemVer(validate(a) ? a : '0', validate(b) ? b : '0');
}
