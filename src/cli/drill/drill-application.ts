/** Waits for an application to be healthy, before a fault and after it. */
import type { App } from '../../app/model.ts';
import { sleep } from '../../base/sleep.ts';
import type { ApplicationControl } from '../../controller/control.ts';
import type { ServiceStatus, Status } from '../../controller/status.ts';
import { Interrupted } from '../../load/interrupted.ts';
import { describeProblems } from '../output.ts';

/** The time allowed for recovery on top of the file's own timeouts, in ms. */
const RECOVERY_TIMEOUT = 90_000;

/** An application whose status is polled. */
export interface Watched {
  readonly control: ApplicationControl;
  readonly interrupted: AbortSignal;
  /** How long recovery may take, in ms. */
  readonly patience: number;
}

/** Adds the longest time that an instance may take to start and to drain. */
export function patienceFor({ services }: App): number {
  const times = services.map(({ health, stateful }) => health.start + (stateful?.drain ?? 0));
  return RECOVERY_TIMEOUT + Math.max(0, ...times);
}

/**
 * Waits until everything is ready, every session has a replica, and `isSo` holds.
 * @returns the last status, and a problem if time ran out
 * @throws Interrupted
 */
export async function whole(
  { control, interrupted, patience }: Watched,
  isSo: (status: Status) => boolean = () => true,
): Promise<{ readonly status?: Status; readonly problem?: string }> {
  const limit = AbortSignal.any([interrupted, AbortSignal.timeout(patience)]);
  let status: Status | undefined;
  while (!limit.aborted) {
    // The controller may be restarting.
    status = (await control.status('full').catch(() => undefined)) ?? status;
    if (status !== undefined && isWhole(status) && isSo(status)) return { status };
    await sleep(control.pace, limit);
  }
  if (interrupted.aborted) throw new Interrupted();
  const why = status === undefined ? 'its controller does not answer' : describeProblems(status);
  return {
    ...(status && { status }),
    problem: `not ready again within ${Math.round(patience / 1000)} s: ${why}`,
  };
}

function isWhole({ state, services, database: { members = [] } }: Status): boolean {
  return state === 'ready' && services.every(hasCopies) && members.every(({ state }) => state === 'ready');
}

/** A single instance has no peer to replicate sessions to. */
function hasCopies({ copies, ready }: ServiceStatus): boolean {
  if (copies === undefined || ready < 2) return true;
  return copies.alone + copies.incomplete + copies.silent.length === 0;
}
