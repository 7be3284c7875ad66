/** The lease and the members of a database with several servers. */
export { membersUpdate } from '../src/cluster/added-members.ts';
export { historyFile } from '../src/cluster/agent-server.ts';
export { FileLeaseStore } from '../src/cluster/file-lease-store.ts';
export type { LeaseStore } from '../src/cluster/lease-store.ts';
export {
  awaitsChoice,
  failoverStatus,
  NO_LEASE,
  parseLease,
  topologyOf,
  type DatabaseLease,
  type LeaseChange,
} from '../src/cluster/lease.ts';
export type { MemberSettings } from '../src/cluster/member-settings.ts';
export type { MemberState } from '../src/cluster/member.ts';
export { addMemberCommands } from '../src/cluster/proxy-config.ts';
export { writeProxyFiles } from '../src/cluster/proxy-files.ts';
export { checkResize, type ResizeDecision } from '../src/cluster/resize-check.ts';
export { takeDonorLock } from '../src/galera/donor-lock.ts';
export { requireGalera } from '../src/galera/provider.ts';
