/**
 * Lets the user accept data that a single server refuses to start with. The command for this is `database switchover
 * --to`.
 */
import { randomUUID } from 'node:crypto';
import { OperationError, sleep, UserError } from '@holdfast/base';
import type { ApplicationControl, Status } from '@holdfast/engine/status';
import { acceptance, isMismatchProblem } from '@holdfast/mariadb-ha/server';
import { loadApp } from '@holdfast/spec/parse';
import type { AppClient, DatabaseClient, Target } from '../app-client.ts';

/** A mounted ConfigMap can take more than a minute to reach its pod, and crash recovery follows. */
const START_TIMEOUT_MS = 180_000;
/** A server that has crashed before counts as failed until its next start is due. */
const RESTART_TIMEOUT_MS = 30_000;

/** Accepts the data of the server `id` as it is. @returns false, with nothing done, unless the topology is `single` */
export async function acceptData(client: AppClient, id: string, target: Target): Promise<boolean> {
  const status = await statusIfNeeded(client, target);
  if (status?.topology !== 'single') return false;
  const database = await client.database();
  requireRefusal(status, id, database);
  await database.writeRecord(acceptance(randomUUID()), id);
  await started(client, id, target.interrupted);
  return true;
}

function requireRefusal(
  { members = [] }: Status['database'],
  to: string,
  { mayLackReasons }: DatabaseClient,
): void {
  const { id = '', state, problem } = members[0] ?? {};
  if (id !== to) throw new UserError(`topology single has one server, ${id}; there is no ${to}`);
  // A NetworkPolicy may keep the agent's reason from the controller. Then only the pod's log has it.
  const isUnexplained = mayLackReasons && state !== 'ready' && problem === undefined;
  if (!isMismatchProblem(problem) && !isUnexplained)
    throw new UserError(`${to} is the only server, and does not refuse its data: there is nothing to do`);
}

/** Several servers can switch over without the controller, but a single server needs it in order to start. */
async function statusIfNeeded(
  client: AppClient,
  { app, cwd }: Target,
): Promise<Status['database'] | undefined> {
  try {
    return (await client.status())?.database;
  } catch (error) {
    const file = await loadApp(app, cwd).catch(() => undefined);
    if (file?.app.database?.topology === 'single') throw error;
    return undefined;
  }
}

async function started(control: ApplicationControl, id: string, interrupted: AbortSignal): Promise<void> {
  const limit = AbortSignal.any([interrupted, AbortSignal.timeout(START_TIMEOUT_MS)]);
  let refusedAt = performance.now();
  for (;;) {
    const { state, problem } = (await control.status())?.database ?? {};
    if (state === 'ready') return;
    if (isMismatchProblem(problem)) refusedAt = performance.now();
    if (limit.aborted || (state === 'failed' && performance.now() - refusedAt > RESTART_TIMEOUT_MS))
      throw new OperationError(`the data is accepted, but ${id} has not started. See: holdfast status`);
    await sleep(control.pace);
  }
}
