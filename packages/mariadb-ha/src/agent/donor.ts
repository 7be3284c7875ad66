/** Protects a member's server while mariadb-backup reads it, for a clone or a base backup. */
import type { ServerSession } from '@holdfast/mariadb';
import type { MemberDependencies } from '../cluster/member-dependencies.ts';
import type { MemberServer } from '../cluster/member.ts';
import { unblockClone } from '../cluster/unblock-clone.ts';
import { takeDonorLock } from '../galera/donor-lock.ts';
import { guardDonor } from '../galera/hung-donor.ts';
import { BEAT } from '../replication/heartbeat-table.ts';

const SESSION_TIMEOUT = 10_000;

export interface Donor extends Pick<MemberDependencies, 'admin' | 'log'> {
  readonly server: MemberServer;
  readonly isGalera: boolean;
  readonly hasStandby: () => boolean;
}

/** Runs mariadb-backup's `work`, and breaks the deadlocks that its locks can cause. */
export async function asDonor<Result>(
  donor: Donor,
  work: (session: ServerSession) => Promise<Result>,
  signal: AbortSignal,
): Promise<Result> {
  const { server, admin, hasStandby } = donor;
  const session = await server.connect(admin, SESSION_TIMEOUT);
  const over = new AbortController();
  if (donor.isGalera) void guardDonor(server, donor, over.signal);
  // If the connection is lost, the backup fails too and reports the error.
  const freeing = unblockClone(session, { admin: admin.user, hasStandby }, over.signal).catch(
    () => undefined,
  );
  try {
    if (donor.isGalera) await takeDonorLock((sql) => session.rows(sql), signal);
    return await work(session);
  } finally {
    over.abort();
    await freeing;
    session.close();
  }
}

/**
 * A clone's binary log begins empty, and the archive follows a failover only through a transaction that both logs have. Galera has no
 * regular heartbeats, so the donor writes one. The clone is good without it.
 */
export async function linkCloneLog(session: ServerSession): Promise<void> {
  await session.run(BEAT).catch(() => undefined);
}
