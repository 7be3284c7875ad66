/**
 * Lets the user accept data that a single server refuses to start with. The command for this is `database switchover
 * --to`.
 */
import { randomUUID } from 'node:crypto';
import { OperationError, UserError } from '../../base/errors.ts';
import { loadApp } from '../../app/load.ts';
import { sleep } from '../../base/sleep.ts';
import type { ApplicationControl } from '../../controller/control.ts';
import type { Status } from '../../controller/status.ts';
import type { DataStamp } from '../../database/data-stamp.ts';
import { acceptance, isMismatchProblem } from '../../database/server/data-record.ts';
import { writeJson } from '../../base/files.ts';
import { NotRunning } from '../control-client.ts';
import { print, printJson } from '../output.ts';
import type { VerbContext } from '../verb.ts';
import { controlOf, notRunning, placeOf } from '../verb-context.ts';
import type { SwitchoverOptions } from './database-options.ts';

/** A mounted ConfigMap can take more than a minute to reach its pod, and crash recovery follows. */
const START_TIMEOUT_MS = 180_000;
/** A server that has crashed before counts as failed until its next start is due. */
const RESTART_TIMEOUT_MS = 30_000;

/**
 * Accepts the data of the server `to` as it is.
 * @returns false when the database has several servers, and nothing was done
 */
export async function acceptData(
  options: SwitchoverOptions,
  context: VerbContext,
): Promise<number | undefined> {
  const { to } = options;
  if (to === undefined) return undefined;
  const control = await controlOf(options, context);
  const database = await databaseOf(control, options, context);
  if (database?.topology !== 'single') return undefined;
  requireRefusal(database, to, options);
  await writeRecord(acceptance(randomUUID()), to, options, context);
  await started(control, to, context.interrupted);
  if (options.json === true) printJson(context, { primary: to });
  else print(context, `${to} continues with its data as it is, and gets the migrations that it lacks.`);
  return 0;
}

function requireRefusal({ members = [] }: Status['database'], to: string, options: SwitchoverOptions): void {
  const { id = '', state, problem } = members[0] ?? {};
  if (id !== to) throw new UserError(`topology single has one server, ${id}; there is no ${to}`);
  // A NetworkPolicy may keep the agent's reason from the controller. Then only the pod's log has it.
  const isUnexplained = options.context !== undefined && state !== 'ready' && problem === undefined;
  if (!isMismatchProblem(problem) && !isUnexplained)
    throw new UserError(`${to} is the only server, and does not refuse its data: there is nothing to do`);
}

/** Several servers can switch over without the controller, but a single server needs it in order to start. */
async function databaseOf(
  control: ApplicationControl,
  options: SwitchoverOptions,
  context: VerbContext,
): Promise<Status['database'] | undefined> {
  try {
    return (await control.status())?.database;
  } catch (error) {
    const file = await loadApp(options.app, context.cwd).catch(() => undefined);
    if (file?.app.database?.topology !== 'single') return undefined;
    throw error instanceof NotRunning ? await notRunning(await placeOf(options, context)) : error;
  }
}

async function writeRecord(
  record: DataStamp,
  id: string,
  options: SwitchoverOptions,
  context: VerbContext,
): Promise<void> {
  if (options.context === undefined)
    return writeJson((await placeOf(options, context)).state.databaseRecord, record);
  const { client, ref } = await (await import('../cluster-place.ts')).clusterPlaceOf(options, context);
  const { acceptOnCluster } = await import('../../client/kubernetes/accept-on-cluster.ts');
  await acceptOnCluster(client, ref, { record, pod: id });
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
