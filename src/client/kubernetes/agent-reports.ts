/**
 * Fetches each database member's position, replication lag and problems from its agent. These change with every write,
 * so the App's status does not carry them. The requests go through the API server's pod proxy, which not every user may
 * use.
 */
import { hasSeveralServers } from '../../app/several-servers.ts';
import { defined } from '../../base/defined.ts';
import type { AgentState } from '../../database/agent/agent-state.ts';
import type { MemberState } from '../../database/cluster/member.ts';
import { volumeWarnings } from '../../database/storage/volume-warning.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { objectPath, RESOURCE_TYPES } from '../../kube/kube-object.ts';
import { PORTS } from '../../platform/kubernetes/objects/names.ts';
import type { Status } from '../../platform/status.ts';

/** The timeout for an agent's response, in ms. */
const ANSWER_TIMEOUT = 2_000;

export async function withAgentReports(
  database: Status['database'],
  client: Pick<KubeClient, 'raw'>,
  namespace: string,
): Promise<Status['database']> {
  if (database.topology !== 'single' && !hasSeveralServers(database)) return database;
  const ask = async <State>(id: string, path: string): Promise<State | undefined> => {
    const pod = objectPath(RESOURCE_TYPES.Pod, { namespace, name: `${id}:${PORTS.state}` }, 'proxy');
    try {
      const signal = AbortSignal.timeout(ANSWER_TIMEOUT);
      const { status, body } = await client.raw('GET', `${pod}/${path}`, { signal });
      return status === 200 ? (JSON.parse(body.toString()) as State) : undefined;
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
