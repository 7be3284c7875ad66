/**
 * Fetches each database member's position, replication lag and problems from its agent. These change with every write,
 * so the App's status does not carry them. Not every user has the permission to connect to pods.
 */
import { defined } from '@holdfast/base';
import { allUnquoted } from '@holdfast/base/text';
import { withMembers } from '@holdfast/client/database';
import type { MemberStatus, Status } from '@holdfast/engine/status';
import { fetchFromPod, type PodClient } from '@holdfast/kube';
import type { MemberState } from '@holdfast/mariadb-ha/cluster';
import { volumeWarnings, type AgentState } from '@holdfast/mariadb-ha/status';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { PORTS } from '../platform/objects/names.ts';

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
      return response.ok ? allUnquoted(JSON.parse(text) as State) : undefined;
    } catch {
      return undefined;
    }
  };
  const { members = [] } = database;
  if (database.topology === 'single') {
    const asked = members.map(async (member) =>
      withVolume(member, await ask<AgentState>(member.id, 'state')),
    );
    return { ...database, members: await Promise.all(asked) };
  }
  const reports = await Promise.all(members.map(({ id }) => ask<MemberState>(id, 'member')));
  // If no agent responds, the likely cause is the user's permissions or network, which says nothing about the servers.
  if (reports.every((report) => report === undefined)) return database;
  const checked = members.map(async (member, index) => {
    // A busy server gets a second chance before its readiness is doubted.
    const isDoubted = reports[index] === undefined && member.state === 'ready';
    return withReport(member, isDoubted ? await ask<MemberState>(member.id, 'member') : reports[index]);
  });
  return withMembers(database, await Promise.all(checked));
}

function withVolume(member: MemberStatus, agent: AgentState | undefined): MemberStatus {
  const { volume, state, problem } = agent ?? {};
  const warnings = [
    ...volumeWarnings(volume),
    ...(state === 'ready' && problem !== undefined ? [problem] : []),
  ];
  return warnings.length === 0 ? member : { ...member, warnings };
}

/** A pod stays ready for most of a minute after its node has gone off, so the agent's word counts for more. */
function withReport(member: MemberStatus, report: MemberState | undefined): MemberStatus {
  const isReady = member.state === 'ready';
  if (report === undefined) return withoutReport(member);
  const { role, gtid, behind, warnings, problem } = report;
  const state = isReady && role === 'down' ? 'unready' : member.state;
  return { ...member, state, ...defined({ gtid, behind, problem, warnings }) };
}

/** An unready pod's status does not say why, and the agent of one that is starting is not expected to respond. */
function withoutReport(member: MemberStatus): MemberStatus {
  const problem = 'its agent does not respond';
  if (member.state === 'ready') return { ...member, state: 'unknown', problem };
  return member.state === 'unready' ? { problem, ...member } : member;
}
