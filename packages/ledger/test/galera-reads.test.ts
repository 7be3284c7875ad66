/** Tests two ledger processes, each on a different server of a Galera cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { entryTable } from '@holdfast/mariadb/tables';
import { startGalera } from '@holdfast/migrator/testing/galera';
import { eventually } from '@holdfast/router/testing/haproxy';
import { LedgerProcesses } from './ledger-processes.ts';

test('an acknowledged entry is readable through a lagging server', async () => {
  await using cluster = await startGalera(2);
  await using ledgers = await LedgerProcesses.create();
  const [ahead = '', behind = ''] = cluster.urls;
  await ledgers.start('ahead', ahead);
  await ledgers.until('ahead', 'leading');
  await ledgers.start('behind', behind);
  await ledgers.until('behind', 'standby');
  const admin = await createConnection(connectionOptions(cluster.adminUrls[1] ?? ''));
  try {
    // This stops the server from applying the other's commits.
    await admin.query('FLUSH TABLES WITH READ LOCK');
    await ledgers.client('ahead').append('first', { key: 'a', payload: '' });
    let hasRead = false;
    const read = ledgers
      .client('behind')
      .read('first')
      .finally(() => (hasRead = true));
    await eventually('it has read, or waits', async () => {
      const [queries] = await admin.query<RowDataPacket[]>('SHOW FULL PROCESSLIST');
      return hasRead || queries.some(({ Info }) => String(Info).includes(entryTable));
    });
    await admin.query('UNLOCK TABLES');
    assert.equal((await read).length, 1);
    await ledgers.eraser('ahead').erase('first', 1);
    assert.equal((await ledgers.client('behind').read('first'))[0]?.payload, null);
  } finally {
    admin.destroy();
  }
});
