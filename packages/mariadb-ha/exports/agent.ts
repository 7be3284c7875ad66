/** The process that runs beside each server, its settings and its client. */
export {
  accountsDigest,
  BEFORE,
  groupCertificate,
  memberCertificate,
  NEXT,
  parseAccounts,
  readAccountFiles,
  withCurrentPasswords,
  type AccountFiles,
} from '../src/agent/account-files.ts';
export { activityApi, type AgentActivity } from '../src/agent/activity-api.ts';
export { agentApi, serveAgentApi } from '../src/agent/agent-api.ts';
export { agentSettings, type Membership } from '../src/agent/agent-settings.ts';
export { DatabaseAgent } from '../src/agent/database-agent.ts';
export { groupTls } from '../src/agent/group-tls.ts';
export { MemberClient } from '../src/agent/member-client.ts';
export { checkMember } from '../src/agent/proxy-checks.ts';
export {
  activateNextValues,
  generateNextValues,
  keepsCertificate,
  replaceValue,
  revokeOldValues,
  type FileChanges,
} from '../src/agent/rotation.ts';
export type { Exchange, Routes } from '../src/agent/routes.ts';
