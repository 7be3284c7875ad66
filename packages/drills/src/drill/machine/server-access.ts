/** Reaches one of the database's servers on this machine as the administrator. */
import { createConnection } from 'mysql2/promise';
import type { Target } from '@holdfast/client';
import { findAppFolder, storedPassword } from '@holdfast/machine/drills';
import { closeConnection } from '@holdfast/mariadb';
import { adminUser } from '@holdfast/mariadb/accounts';
import type { ServerAccess } from '../divergence/server-access.ts';
import { unlessInterrupted } from '../writes.ts';

export async function serverAccess(target: Target): Promise<ServerAccess> {
  const { state, folder } = await findAppFolder(target);
  return {
    options: ['--app', target.app ?? folder],
    async asAdministrator({ address = '' }, statements) {
      const password = (await storedPassword(state, adminUser)) ?? '';
      const port = Number(address.split(':').at(-1));
      const connection = await createConnection({ host: '127.0.0.1', port, user: adminUser, password });
      connection.on('error', () => undefined);
      try {
        for (const sql of statements) await unlessInterrupted(connection.query(sql), target.interrupted);
      } finally {
        await closeConnection(connection);
      }
    },
  };
}
