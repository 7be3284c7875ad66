/**
 * Fetches each database member's position, replication lag and problems from its agent. These change with every write,
 * so the App's status does not carry them. Not every user has the permission to connect to pods.
 */
import { hasSeveralServers } from '../../app/several-servers.ts';
import { defined } from '../../base/defined.ts';
import type { AgentState } from '../../database/agent/agent-state.ts';
import type { MemberState } from '../../database/cluster/member.ts';
import { volumeWarnings } from '../../database/storage/volume-warning.ts';
import { fetchFromPod, type PodClient } from '../../kube/pod-http.ts';
import { PORTS } from '../../platform/kubernetes/objects/names.ts';
import type { Status } from '../../platform/status.ts';

/** The timeout for an agent's response, in ms. */
const ANSWER_TIMEOUT = 2_000;

export async function withAgentReports(
  database: Status['database'],
  client: PodClient,
  namespace: string,
): Promise<Status['database']> {
  if (database.topology !== 'single' && !hasSeveralServers(database)) return database;
  const ask = async <State>(id: string, path: string): Promise<State | undefined> => {
    const agent = { pod: { namespace, name: id }, port: PORTS.state };
    try {
      const signal = AbortSignal.timeout(ANSWER_TIMEOUT);
      const response = await fetchFromPod(client, agent, { method: 'GET', path: `/${path}`, signal });
      const text = await response.text();
      return response.ok ? (JSON.parse(text) as State) : undefined;
    } catch {
      return undefined;
    }
  };
  const members = (database.members ?? []).map(async (member) => {
    if (database.topology === 'single') {
      const { volume, state, problem } = (await ask<AgentState>(member.id, 'state')) ?? {};
      const warnings = [
        ...volumeWarnings(volume),
        ...(state === 'ready' && problem !== undefined ? [problem] : []),
      ];
      return warnings.length === 0 ? member : { ...member, warnings };
    }
    const {
      gtid,
      behind,
      warnings,
      problem = member.problem,
    } = (await ask<MemberState>(member.id, 'member')) ?? {};
    return { ...member, ...defined({ gtid, behind, problem, warnings }) };
  });
  return { ...database, members: await Promise.all(members) };
}
