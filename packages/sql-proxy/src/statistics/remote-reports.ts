/** Carries a pod's statistics to the agents, which outlive the pod. Each agent gets all of them, so a failover loses none. */
import { sendRequest } from '@holdfast/base/network';
import { PROOF_HEADER } from '@holdfast/mariadb/activity';
import { accountProof, type AgentAddress } from '../routing/routing-update.ts';
import type { StatementReport } from './query-figures.ts';

export const STATEMENTS_PATH = '/statements';
const TIMEOUT = 2_000;

/** An agent that does not take the report simply lacks it. */
export async function sendReport(
  agents: readonly AgentAddress[],
  password: string,
  report: StatementReport & { readonly service: string },
): Promise<void> {
  const request = {
    method: 'POST',
    path: STATEMENTS_PATH,
    headers: { [PROOF_HEADER]: accountProof(password) },
    agent: false,
  };
  const body = JSON.stringify(report);
  await Promise.allSettled(
    agents.map(async (agent) =>
      (await sendRequest({ ...agent, ...request, body, signal: AbortSignal.timeout(TIMEOUT) })).resume(),
    ),
  );
}
