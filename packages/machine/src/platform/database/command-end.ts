/** Notes where in the binary log `migrations.run` has last written, so that a restore can tell whether it undoes a migration. */
import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { NOT_ENDED } from '@holdfast/backup';
import { readIfThere, writeFileSafely } from '@holdfast/base/files';
import { sequenceOf } from '@holdfast/mariadb-ha/backup';
import type { StateFolder } from '../state/state-folder.ts';

function fileOf({ root }: StateFolder): string {
  return join(root, 'migrated');
}

/** Returns a sequence number, or undefined if no run is known. */
export async function readCommandEnd(state: StateFolder): Promise<number | undefined> {
  const sequence = Number.parseInt((await readIfThere(fileOf(state))) ?? '', 10);
  return Number.isNaN(sequence) ? undefined : sequence;
}

export function writeCommandEnd(state: StateFolder, sequence: number): Promise<void> {
  return writeFileSafely(fileOf(state), String(sequence));
}

/** Every `up` runs the command, so a run in which nothing was written does not count. */
export async function notingCommandEnd(
  state: StateFolder,
  connection: Connection,
  run: () => Promise<void>,
): Promise<void> {
  const position = async (): Promise<number> => {
    const [[row]] = await connection.query<RowDataPacket[]>('SELECT @@gtid_binlog_pos AS gtid');
    return sequenceOf(String(row?.['gtid']));
  };
  const known = (await readCommandEnd(state)) ?? NOT_ENDED;
  const before = await position();
  await writeCommandEnd(state, NOT_ENDED);
  await run();
  const after = await position().catch(() => NOT_ENDED);
  await writeCommandEnd(state, after === before ? Math.min(known, after) : after);
}
