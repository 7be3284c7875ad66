/** Takes the steps of a forced promotion on a scratch copy of a replica site. It writes nothing to the archive. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { FENCE, LocalSite } from '@holdfast/mariadb-ha/backup';
import { RESTORE_USER } from '../restore/restore-aside.ts';
import type { Work } from '../restore/work.ts';
import { ArchiveTail } from './archive-tail.ts';
import { compareReplica, type ReplicaCopy } from './compare-replica.ts';
import type { ReplicaSite } from './replica-site.ts';
import type { SiteResult } from './requests.ts';
import { RowFollower } from './row-follower.ts';
import { trySeed, type SeedRequest } from './seed.ts';
import { positionOn } from './site-database.ts';

interface CatchUp {
  readonly transactions: number;
  /** The restore that a promotion would need to get past an obstacle. */
  readonly restore?: SeedRequest & { readonly reason: string | undefined };
}

export async function rehearsePromotion(
  site: ReplicaSite,
  work: Work,
): Promise<Pick<SiteResult, 'comparison' | 'rehearsal'>> {
  const { archive } = site.tail;
  // The archive keeps growing, so the rehearsal has an end of its own.
  const end = new ArchiveTail(archive, site.tail.head);
  let caughtUp: CatchUp = { transactions: 0 };
  // A forced promotion only warns of damage, because it has no choice. A rehearsal is the time to repair it.
  const problems = new Set<string>();
  const strict: Work = {
    ...work,
    warn: (text) => {
      problems.add(text);
      work.warn(text);
    },
  };
  const comparison = await compareReplica(site, work, async (copy) => {
    await end.refresh();
    caughtUp = await promoteCopy(copy, end, strict);
  });
  if (comparison.differences.length > 0) return { comparison };
  const { transactions, restore } = caughtUp;
  if (restore !== undefined) await trySeed(restore, strict);
  work.progress('reading the last files');
  const files = await site.files.readMissing(end.head, strict);
  return {
    comparison,
    rehearsal: { transactions, files, restoreReason: restore?.reason, problems: [...problems] },
  };
}

async function promoteCopy(copy: ReplicaCopy, tail: ArchiveTail, work: Work): Promise<CatchUp> {
  const server = await asReplica(copy, work);
  const found: NonNullable<CatchUp['restore']>[] = [];
  const rows: RowFollower = new RowFollower({
    tail,
    work,
    server: async () => server,
    seed: async (request) => void found.push({ ...request, reason: rows.obstacle?.reason }),
    setFilesAside: () => Promise.resolve(),
  });
  work.progress('promoting the scratch copy');
  while (found.length === 0 && (await rows.step({ isForced: true }))) work.signal.throwIfAborted();
  await positionOn(server, work, { set: null });
  await server.fence({ isClosed: false });
  const [restore] = found;
  return {
    transactions: Math.max(0, (rows.position?.writes ?? 0) - copy.position.writes),
    ...(restore && { restore }),
  };
}

async function asReplica(
  { session, socketPath, scratch: { scratch: folder, searchPath }, position }: ReplicaCopy,
  work: Work,
): Promise<LocalSite> {
  await mkdir(join(folder, 'temporary'), { recursive: true });
  await session.rows('SET GLOBAL init_connect = ?', [FENCE]);
  // The comparison's transaction would block a schema change.
  await session.run('COMMIT');
  const server = new LocalSite({
    folder,
    socketPath,
    searchPath,
    admin: async () => ({ user: RESTORE_USER, password: '' }),
    // A member leaves the event scheduler off, so the copy runs no events.
    role: { isMember: true, safeSequence: async () => position.sequence },
  });
  await positionOn(server, work, { set: JSON.stringify(position) });
  return server;
}
