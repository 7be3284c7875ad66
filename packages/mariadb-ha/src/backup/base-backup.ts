/** Streams a base backup of a running server. */
import { once } from 'node:events';
import { createReadStream, createWriteStream } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { OperationError } from '@holdfast/base';
import type { Account } from '@holdfast/mariadb/accounts';
import { DIES_WITH_PARENT, startTool, withLogin, type ToolEnvironment } from '../programs/tools.ts';

export interface BaseSource {
  /** Its scratch folder must have room for the tables that are not InnoDB, and for the redo log of the backup's duration. */
  readonly place: ToolEnvironment;
  readonly socketPath: string;
  readonly admin: Account;
  /** The result of `exclusionArguments`. */
  readonly exclusions: readonly string[];
}

/** mariadb-backup prints this before it blocks schema changes, and then commits. */
const BEFORE_LOCKS = { withStages: 'BACKUP STAGE FLUSH', older: 'Acquiring BACKUP LOCKS' } as const;

/**
 * Writes the compressed stream to `output`, and does not end it. What is copied under the locks goes through a file, so that a slow or
 * hanging store never blocks the application's writes.
 * @returns the GTID of the backup, and the size of the stream
 */
export function writeBaseBackup(
  { place, socketPath, admin, exclusions }: BaseSource,
  output: Writable,
  signal: AbortSignal,
): Promise<{ readonly gtid: string; readonly bytes: number }> {
  return withLogin(place, admin, socketPath, async (login) => {
    const folder = await mkdtemp(join(place.scratch, 'base-'));
    const args = [
      `--defaults-file=${login}`,
      '--backup',
      '--stream=mbstream',
      `--target-dir=${folder}`,
      `--tmpdir=${folder}`,
      ...exclusions,
    ];
    const zstd = startTool([...DIES_WITH_PARENT, 'zstd', '-1', '--check'], place, signal);
    const { child, done } = startTool([...DIES_WITH_PARENT, 'mariadb-backup', ...args], place, signal, zstd);
    try {
      const { stdout } = zstd.child;
      const { stderr } = child;
      if (stdout === null || stderr === null) throw new OperationError('mariadb-backup has no output');
      let bytes = 0;
      stdout.on('data', (chunk: Buffer) => (bytes += chunk.length)).pipe(output, { end: false });
      const rest = join(folder, 'rest');
      const [said, isSpooled] = await Promise.all([
        done,
        spoolUnderLocks({ stdout, stderr }, output, rest),
        zstd.done,
      ]);
      if (isSpooled) await pipeline(createReadStream(rest), output, { end: false, signal });
      const gtid = /GTID of the last change '(.*)'/.exec(said)?.[1];
      if (gtid === undefined && !said.includes('binlog position'))
        throw new OperationError('the server writes no binary log');
      return { gtid: gtid?.split(',').find((one) => one.startsWith('0-')) ?? '', bytes };
    } finally {
      child.kill('SIGKILL');
      zstd.child.kill('SIGKILL');
      await rm(folder, { recursive: true, force: true });
    }
  });
}

/** @returns whether the end of the stream is in the file */
async function spoolUnderLocks(
  { stdout, stderr }: Record<'stdout' | 'stderr', Readable>,
  output: Writable,
  file: string,
): Promise<boolean> {
  const locks = Promise.withResolvers<true>();
  let hasStages = false;
  createInterface({ input: stderr }).on('line', (line) => {
    hasStages ||= line.includes('BACKUP STAGE START');
    if (line.includes(hasStages ? BEFORE_LOCKS.withStages : BEFORE_LOCKS.older)) locks.resolve(true);
  });
  if (!(await Promise.race([locks.promise, once(stdout, 'close').then(() => false)])) || stdout.readableEnded)
    return false;
  await pipeline(stdout.unpipe(output), createWriteStream(file, { mode: 0o600 }));
  return true;
}
