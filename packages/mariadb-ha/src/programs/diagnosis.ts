/** Turns MariaDB's error log into a message that says what is wrong and what to do. Pure. */
import { quoted } from '@holdfast/base/text';

/** How the server exited, and the tail of its log. */
export interface ServerExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly log: string;
  /** The agent itself has sent SIGKILL. */
  readonly wasKilled?: boolean;
}

/** This happens to a former primary that crashed in the middle of a migration. */
export const CANNOT_ROLL_BACK = "it can't roll back a schema change that no replica has acknowledged";

/** The patterns are tried in order, so a cause comes before its consequences. */
const causes: readonly (readonly [pattern: RegExp, sentence: string])[] = [
  [
    /No space left on device|\berrno: 28\b|\berror 28\b|\bOS error: 28\b|Disk is full|Disk full/i,
    'the volume of the database is full: make it larger',
  ],
  [
    /Unable to lock \S*ibdata1|Can't lock aria control file/i,
    'another MariaDB is using the same data: stop one of them',
  ],
  [
    /Unsupported redo log format|Upgrade after a crash is not supported|redo log was created with/i,
    'the data is from another MariaDB version, which did not shut down cleanly: use the image that it was last used with',
  ],
  [/Cannot truncate the binary log/i, CANNOT_ROLL_BACK],
  [
    /Cannot allocate memory|Out of memory|\berrno: 12\b/i,
    'there is not enough memory: give the database more, or a smaller buffer pool',
  ],
  [
    /Permission denied|\berrno: 13\b|\bOS error: 13\b|Operation not permitted/i,
    'MariaDB may not read or write its files: the volume must belong to the user or group of the container (fsGroup)',
  ],
  [/Bind on TCP\/IP port|Address already in use/i, 'its port is taken'],
  [
    /corrupt|checksum mismatch|privilege tables|valid aria control file|ib_logfile0\b.* was not found|ib_logfile0' exists|Cannot open datafile|Missing FILE_/i,
    'the data is damaged: restore a backup, or repair it as https://mariadb.com/kb/en/innodb-recovery-modes/ says',
  ],
];

/** Errors that are only consequences of other errors, or that stop no server. */
const consequences =
  /^(?:Aborting|Plugin '\w+' registration as|Unknown\/unsupported storage engine|Could not open mysql\.plugin|Failed to initialize plugins|\S+: Error on close of|.*metadata_lock_info)/;

/** Explains an unexpected exit, and quotes the most relevant line of the log. */
export function diagnose({ code, signal, log, wasKilled }: ServerExit): string {
  const how = signal === null ? `MariaDB exited with code ${code ?? 0}` : `MariaDB was killed by ${signal}`;
  const cause = knownCause(log);
  const errors = errorsOf(log);
  if (cause !== undefined) return `${how}: ${cause}`;
  if (errors[0] !== undefined) return `${how} (error log: ${quoted(errors[0])})`;
  if (signal !== 'SIGKILL') return how;
  if (wasKilled === true) return 'MariaDB was killed by its agent';
  return `${how}: the usual cause is the container's memory limit; give the database more memory`;
}

/** Returns what is wrong and what to do, with the line that shows it, if the server's log has a known cause. */
export function knownCause(log: string): string | undefined {
  const errors = errorsOf(log);
  for (const [pattern, sentence] of causes) {
    const line = errors.find((error) => pattern.test(error));
    if (line !== undefined) return `${sentence} (error log: ${quoted(line)})`;
  }
  return undefined;
}

function errorsOf(log: string): string[] {
  return log
    .split('\n')
    .filter((line) => line.includes('[ERROR]'))
    .map((line) => line.replace(/^.*?\[ERROR\]\s*/, '').trim())
    .filter((line) => !consequences.test(line));
}

/** A volume is nearly full when its free space is below both this fraction and this number of bytes. */
const fullShare = 0.05;
const fullBytes = 512 * 1_048_576;

/** The sizes of a file system, in bytes. */
export interface VolumeUsage {
  readonly size: number;
  readonly free: number;
  /** Used and free add up to less than the size where the file system reserves blocks. */
  readonly used: number;
}

/** Returns a message if the volume is full or nearly full. MariaDB then keeps running but cannot write. */
export function volumeProblem({ size, free }: Pick<VolumeUsage, 'size' | 'free'>): string | undefined {
  if (free >= fullBytes || free >= size * fullShare) return undefined;
  const megabytes = (bytes: number): number => Math.round(bytes / 1_048_576);
  return `the volume of the database is nearly full (${megabytes(free)} of ${megabytes(size)} MiB are free): make it larger`;
}
