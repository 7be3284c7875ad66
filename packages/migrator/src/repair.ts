/**
 * Records the operator's decision on whether an interrupted statement was applied. The journal keeps who decided, when
 * and why. This is the only manual change to the journal.
 */

import type { RowDataPacket } from 'mysql2/promise';
import { UserError } from '@holdfast/base';
import { readSession, restoreSession } from './connection/connect.ts';
import { Journal } from './journal/journal.ts';
import { holdLocks } from './locks/hold-locks.ts';
import { lockOptions, type RunOptions } from './run/run.ts';
import { withTarget } from './connection/with-target.ts';

export interface RepairOptions extends Omit<RunOptions, 'set' | 'shadow'> {
  readonly version: string;
  /** The 1-based index in the file. */
  readonly statement: number;
  readonly outcome: 'applied' | 'not-applied';
  /** Who made the decision. The database account is appended. */
  readonly by: string;
  readonly reason: string;
}

/**
 * Takes both locks.
 * @throws UserError if the journal has no such unapplied statement
 */
export async function repairMigration(options: RepairOptions): Promise<void> {
  await withTarget(options, async (target) => {
    const { connection, database } = target;
    const { version, statement, outcome, reason } = options;
    await restoreSession(connection, await readSession(connection));
    await using locks = await holdLocks(target, lockOptions(options));
    const journal = new Journal(connection, database);
    const known = (await journal.rows()).find(
      (row) => row.version === version && row.statement === statement,
    );
    const name = `V${version}:${statement}`;
    if (!known) throw new UserError(`the journal has no statement ${name}: migrate status shows what it has`);
    if (known.state === 'applied') throw new UserError(`${name} is applied: there is nothing to repair`);
    await journal.prepare();
    const lease = await locks.takeLease();
    const [[account]] = await connection.query<RowDataPacket[]>('SELECT USER() AS name');
    const by = `${options.by} (${String(account?.['name'])})`;
    if (!(await journal.repair({ version, statement, outcome, by, reason }, lease)))
      throw new UserError(`${name} was applied in the meantime: there is nothing to repair`);
  });
}
