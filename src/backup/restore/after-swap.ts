/** Covers the time in which the data was being restored, while the application kept writing. */
import { createConnection } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';
import { connectionOptions } from '../../database/connection-url.ts';
import { erase, type Erasure } from '../../database/erasure.ts';
import type { History } from '../archive/history.ts';
import { erasuresAfter } from './later-writes.ts';
import type { RestorePlan } from './plan-restore.ts';
import type { Work } from './work.ts';

/** Repeats the erasures of that time. */
export async function afterSwap(history: History, plan: RestorePlan, work: Work): Promise<void> {
  const erasures = await erasuresAfter(history, plan.readUntil, work);
  if (erasures.length > 0)
    await eraseLive(erasures, work).catch((error: unknown) => {
      const entries = erasures.map(({ log, seq }) => `${log} ${seq}`).join(', ');
      work.warn(`check that these ledger entries are erased: ${entries} (${messageOf(error)})`);
    });
}

async function eraseLive(erasures: readonly Erasure[], { installation }: Work): Promise<void> {
  const connection = await createConnection(connectionOptions(await installation.migratorUrl()));
  try {
    for (const erasure of erasures) await erase((sql) => connection.query(sql), erasure);
  } finally {
    connection.destroy();
  }
}
