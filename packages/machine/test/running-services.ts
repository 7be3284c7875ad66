/** Shared helpers of the service tests: small application files, and waiting for a status. */
import type { InstanceStatus, ServiceStatus, Status } from '@holdfast/engine/status';
import { controlClient, NotRunning } from '../src/client/control-client.ts';
import { controlSocket } from '../src/platform/state/state-folder.ts';
import type { AppFolder } from './app-folder.ts';
import { Looks } from '@holdfast/testing/looks';

/** The longest time without a new owner table. A handoff publishes dozens of tables, and each counts as progress. */
const STEP_TIMEOUT_MS = 30_000;
/** The overall timeout, however many tables are published. */
const STATUS_TIMEOUT_MS = 180_000;

/**
 * Returns the first status that satisfies the condition.
 * @throws with the last status when there is no progress
 */
export async function statusWhen(
  app: AppFolder,
  what: string,
  isSo: (status: Status) => boolean,
): Promise<Status> {
  const client = controlClient(controlSocket(app.state));
  const giveUp = AbortSignal.timeout(STATUS_TIMEOUT_MS);
  const looks = new Looks();
  let tables = '';
  let stuck = AbortSignal.timeout(STEP_TIMEOUT_MS);
  for (;;) {
    const status = await client.status('full').catch((error: unknown) => {
      // The controller of an `up` that was just started does not listen yet.
      if (!(error instanceof NotRunning)) throw error;
    });
    if (status !== undefined && isSo(status)) return status;
    const now = String(status?.services.map(({ epoch }) => epoch));
    if (now !== tables) stuck = AbortSignal.timeout(STEP_TIMEOUT_MS);
    tables = now;
    if (stuck.aborted || giveUp.aborted)
      throw new Error(`not so, after tables ${tables}: ${what}: ${JSON.stringify(status)}`);
    await looks.next();
  }
}

/** @throws when the application has no such service */
export function serviceOf(status: Status, name: string): ServiceStatus {
  const service = status.services.find((candidate) => candidate.name === name);
  if (service === undefined) throw new Error(`no service ${name} in ${JSON.stringify(status)}`);
  return service;
}

/** @throws when the application has no such instance */
export function instanceOf(status: Status, id: string): InstanceStatus {
  const instance = status.services.flatMap((s) => s.instances).find((candidate) => candidate.id === id);
  if (instance === undefined) throw new Error(`no instance ${id} in ${JSON.stringify(status)}`);
  return instance;
}

/** Changes of `after` against `before`; none when every process is the same. */
export function pidChanges(
  before: Readonly<Record<string, number>>,
  after: Readonly<Record<string, number>>,
): string[] {
  const ids = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...ids].filter((id) => before[id] !== after[id]);
}
