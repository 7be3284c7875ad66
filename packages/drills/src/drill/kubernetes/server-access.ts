/** Reaches one of the database's servers on a cluster as the administrator, through the socket in its pod. */
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { OperationError } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { findClusterApp, requireExec, withExplicitContext } from '@holdfast/kubernetes/drills';
import { adminUser } from '@holdfast/mariadb/accounts';
import type { ServerAccess } from '../divergence/server-access.ts';
import { undoFlags } from './undo-flags.ts';

/** The password is read in the pod, because a command's arguments end up in the API server's audit log. */
const RUN = `MYSQL_PWD="$(cat "$HOLDFAST_ACCOUNTS_FOLDER/${adminUser}")" exec mariadb --no-defaults --skip-ssl \
--socket="\${HOLDFAST_FOLDER:-/var/run/holdfast}/mariadb.sock" --user=${adminUser} --execute="$1"`;

export async function serverAccess(given: Target): Promise<ServerAccess> {
  const target = await withExplicitContext(given);
  const { client, ref } = await findClusterApp(target);
  return {
    options: undoFlags(target),
    async asAdministrator({ id }, statements) {
      const stderr = new PassThrough();
      const said = text(stderr);
      const command = ['bash', '-c', RUN, 'bash', statements.join('; ')];
      const streams = { stdout: new PassThrough().resume(), stderr, signal: target.interrupted };
      const code = await client
        .exec({ pod: { ...ref, name: id }, container: 'database', command }, streams)
        .catch(requireExec)
        .finally(() => stderr.end());
      if (code !== 0)
        throw new OperationError(`the drill's statement failed in pod ${id}: ${(await said).trim()}`);
    },
  };
}
