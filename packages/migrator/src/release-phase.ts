/**
 * Decides which files may be applied while instances of an older version are running: everything before the first file
 * with the `contract` directive. Versions are applied in order, so later files wait with it. Pure.
 */
import { compareVersions, isRepeatableVersion, type MigrationFile } from './files/migration-set.ts';

/**
 * `expand` is what the new version needs before its first instance starts, and what the old version tolerates.
 * `contract` is the rest, which runs once no instance of an older version is left.
 */
export type ReleasePhase = 'expand' | 'contract';

type ContractFile = Pick<MigrationFile, 'file' | 'phase' | 'version'>;

export interface PhaseSplit<File> {
  /** The files that may be applied now, in order. */
  readonly now: readonly File[];
  /** The files that wait until no instance of an older version is left. */
  readonly later: readonly File[];
  /** Set if nothing may be applied, because a file comes after a pending contract migration. */
  readonly problem?: string;
}

/**
 * Divides the pending entries, which must be in version order.
 * @param fileOf returns an entry's file
 */
export function divideByContract<Entry>(
  pending: readonly Entry[],
  fileOf: (entry: Entry) => Pick<MigrationFile, 'file' | 'phase' | 'version'>,
): PhaseSplit<Entry> {
  const isContract = (entry: Entry): boolean => fileOf(entry).phase === 'contract';
  const first = pending.find(isContract);
  if (first === undefined) return { now: pending, later: [] };
  const behind = pending
    .slice(pending.indexOf(first))
    .find((entry) => !isContract(entry) && !isRepeatableVersion(fileOf(entry).version));
  const now = pending.filter((entry) => !isContract(entry));
  const later = pending.filter(isContract);
  if (behind === undefined) return { now, later };
  return { now, later, problem: tooFar(fileOf(first).file, fileOf(behind).file) };
}

function tooFar(contract: string, behind: string): string {
  return (
    `${behind} comes after the contract ${contract}, which waits until no instance of an older version is left. ` +
    `Release the files up to ${contract} first, then the rest; or give ${contract} the higher version if it has not been applied anywhere yet`
  );
}

/** Returns a set's last contract migration. Once it is applied, earlier versions of the application cannot work. */
export function lastContract<File extends Pick<MigrationFile, 'phase'>>(
  files: readonly File[],
): File | undefined {
  return files.findLast(({ phase }) => phase === 'contract');
}

/** Returns whether a set has the contract migration with this version, or a later one. */
export function hasContract(files: readonly ContractFile[], version: string): boolean {
  const own = lastContract(files)?.version;
  return own !== undefined && compareVersions(own, version) >= 0;
}

/** Explains why a version without these contract files cannot become active once they are applied. */
export function missingContractText(files: string): string {
  return (
    `${files} is applied but no longer among the migrations, so this version can't work. ` +
    'Put the file back; to restore what it removed, write a new migration'
  );
}

/**
 * Returns the contract status of a fully applied set. The last contract alone determines which versions cannot be
 * rolled back to.
 */
export function appliedContract(files: readonly ContractFile[]): {
  readonly state: 'applied' | 'none';
  readonly files: readonly string[];
} {
  const last = lastContract(files);
  return last === undefined ? { state: 'none', files: [] } : { state: 'applied', files: [last.file] };
}

/** Returns the warning for applying a contract migration outside a release. */
export function contractWarning(files: readonly Pick<MigrationFile, 'file' | 'phase'>[]): string | undefined {
  const names = files.filter(({ phase }) => phase === 'contract').map(({ file }) => file);
  if (names.length === 0) return undefined;
  return (
    `${names.join(', ')}: a contract migration removes what the previous version needs: ` +
    'instances of that version fail from now on, and you cannot roll back to it'
  );
}
