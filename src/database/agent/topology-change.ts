/**
 * From one topology to another, while the data goes on. Each agent goes on in the old way until all of them are to have the new
 * one. Then whoever takes writes ends that, and says by the lease that all begin anew from its data: nothing that was acknowledged
 * is left behind, and nothing half done is left to a server that could not finish it.
 */
import { randomUUID } from 'node:crypto';
import type { SeveralServers } from '../../app/several-servers.ts';
import type { Account } from '../accounts.ts';
import type { LeaseKeeper } from '../replication/lease-keeper.ts';
import { claimOf } from '../replication/lease.ts';
import { end, othersThan } from '../replication/member-server.ts';
import type { MemberServer, MemberState } from '../replication/member-parts.ts';

/** How long one statement may take; writes that are under way are waited for. In ms. */
const ANSWER_TIMEOUT = 10_000;

/**
 * Whether all others are to copy each other in this way, too; undefined: one does not answer. In a Galera cluster they also have to be in
 * step: a server that is made read-only while another one joins may stand still for ever.
 */
export function areAgreed(topology: SeveralServers, others: readonly (MemberState | undefined)[]): boolean {
  return others.every((state) => state?.wanted === topology && state.galera?.isSynced !== false);
}

/** To be called when its member does not look after the server any more. The lease says whether it is done. */
export async function passOn(
  topology: SeveralServers,
  { server, keeper, admin }: { server: MemberServer; keeper: LeaseKeeper; admin: Account },
): Promise<void> {
  const { lease } = keeper;
  if (lease === undefined || lease.primary === null) return;
  const session = await server.connect(admin, ANSWER_TIMEOUT);
  try {
    // It waits for the writes under way, and refuses new ones with a certain answer.
    await session.run('SET GLOBAL read_only = 1');
    await end(session, await othersThan(session, [admin.user]));
    await session.run('FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS');
  } finally {
    session.close();
  }
  const next = {
    topology,
    ...claimOf(lease.primary, lease.epoch + 1),
    position: null,
    branches: [],
    // Nobody has a copy yet.
    history: randomUUID(),
    alone: true,
  } as const;
  // Another one may follow after a while: then this one has lost its right to say so.
  await keeper.insist(next, lease);
}
