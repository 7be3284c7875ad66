/** Hands restored data to the running database. Until the commit, killing this process changes nothing. */
import { messageOf, OperationError, pollUntil } from '@holdfast/base';
import { SEQUENCES_PER_RESTORE, type BackupServer } from '@holdfast/mariadb-ha/backup';
import { DIES_WITH_PARENT, startTool } from '@holdfast/mariadb-ha/server';
import type { Scratch } from './restore-aside.ts';
import type { Work } from './work.ts';

/** All values are in ms. */
const TIMING = { poll: 100, primary: 30_000, swap: 600_000 } as const;

interface Primary {
  readonly server: BackupServer;
  readonly sequence: number;
}

/** @throws OperationError if the database has no primary, even after the time of a failover */
export async function requirePrimary(work: Work): Promise<Primary> {
  const found = await pollUntil(() => findPrimary(work), {
    interval: TIMING.poll,
    timeout: TIMING.primary,
    signal: work.signal,
  });
  if (found !== undefined) return found;
  // At a replica site, a restore would depose the primary one.
  if (work.installation.settings.site !== undefined)
    throw new OperationError('no primary of the database responds. See: holdfast status');
  throw new OperationError(
    'no primary of the database responds, and nothing was changed. Try again when it is ready. If its data is lost, restore into an empty installation with --from',
  );
}

function findPrimary({ installation }: Work): Promise<Primary | undefined> {
  const ask = async (server: BackupServer): Promise<Primary> => {
    const { sequence } = await server.describe();
    if (sequence === undefined) throw new Error('it is not the primary');
    return { server, sequence };
  };
  return installation.servers().then((servers) => Promise.any(servers.map(ask)).catch(() => undefined));
}

/** Resolves when the database accepts writes on the restored data. */
export async function swapIn(scratch: Scratch, restore: number, work: Work): Promise<void> {
  const { progress, signal } = work;
  const { server } = await requirePrimary(work);
  progress(`moving the data to ${server.id}`);
  await stage(server, scratch, work).catch((error: unknown) => {
    throw new OperationError(
      `the restored data could not be moved to ${server.id}, and nothing was changed: ${messageOf(error)}`,
    );
  });
  signal.throwIfAborted();
  await server.commit({ restore });
  progress('restarting the database with the restored data');
  const isDone = async (): Promise<boolean> => {
    const own = await server.describe().catch(() => undefined);
    if (own !== undefined && own.restore !== restore)
      throw new OperationError(
        `${server.id} lost its role as the primary, and nothing was changed. Try again`,
      );
    return ((await findPrimary(work))?.sequence ?? 0) >= restore * SEQUENCES_PER_RESTORE;
  };
  if (await pollUntil(isDone, { interval: TIMING.poll, timeout: TIMING.swap, signal })) return;
  throw new OperationError(
    'the restore is committed, but the database has not started on the restored data yet. See: holdfast status',
  );
}

async function stage(server: BackupServer, scratch: Scratch, { installation, signal }: Work): Promise<void> {
  if (installation.isLocal) return server.stage({ folder: scratch.data }, signal);
  const { child, done } = startTool(
    [...DIES_WITH_PARENT, 'tar', '-c', '--sparse', '-C', scratch.data, '.'],
    scratch,
    signal,
  );
  if (child.stdout === null) throw new OperationError('tar has no output');
  await Promise.all([server.stage(child.stdout, signal), done]).finally(() => child.kill('SIGKILL'));
}
