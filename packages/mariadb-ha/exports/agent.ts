/** The process that runs beside each server, and its client. */
export type { AgentActivity } from '../src/agent/activity-api.ts';
export { MemberClient } from '../src/agent/member-client.ts';
export { runAgent } from '../src/agent/run-agent.ts';
