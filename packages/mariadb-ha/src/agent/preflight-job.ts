/** The process of the preflight Job, which checks a database image and its settings against the running servers. */
import { OperationError } from '@holdfast/base';
import { preflight } from '../server/preflight.ts';
import { preflightSchema } from '../server/preflight-request.ts';
import { agentStateSchema } from './agent-state.ts';

const AGENT_TIMEOUT_MS = 10_000;

/**
 * @param request the JSON of a PreflightRequest
 * @throws UserError if the change is refused, and OperationError if it could not be checked
 */
export async function runPreflightJob(request: string, searchPath: string): Promise<void> {
  const { agents, ...check } = preflightSchema.parse(JSON.parse(request));
  const versions: Record<string, string> = {};
  for (const [id, address] of Object.entries(agents)) {
    const version = await versionAt(address).catch((cause: unknown) => {
      throw new OperationError(`${id} did not report its MariaDB version at ${address}`, { cause });
    });
    if (version !== undefined) versions[id] = version;
  }
  await preflight({ ...check, versions }, searchPath);
}

async function versionAt(address: string): Promise<string | undefined> {
  const response = await fetch(`http://${address}/state`, { signal: AbortSignal.timeout(AGENT_TIMEOUT_MS) });
  return agentStateSchema.pick({ version: true }).parse(await response.json()).version;
}
