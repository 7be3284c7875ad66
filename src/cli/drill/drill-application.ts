/** The application while it is drilled: how it is, and whether it is whole again. */
import type { App } from '../../app/model.ts';
import { sleep } from '../../base/sleep.ts';
import type { ApplicationControl } from '../../controller/control.ts';
import type { ServiceStatus, Status } from '../../controller/status.ts';
import { Interrupted } from '../../load/interrupted.ts';
import { describeProblems } from '../output.ts';

/** How long an application may take to be whole again, besides what its file allows; ms. */
const RECOVERY_TIMEOUT = 90_000;

/** An application whose state is asked for. */
export interface Watched {
  readonly control: ApplicationControl;
  readonly interrupted: AbortSignal;
  /** How long it may take to be whole again; ms. */
  readonly patience: number;
}

/** Instances may take their time to get ready, and to leave once all their users have. */
export function patienceFor({ services }: App): number {
  const times = services.map(({ health, stateful }) => health.start + (stateful?.drain ?? 0));
  return RECOVERY_TIMEOUT + Math.max(0, ...times);
}

/**
 * Waits until everything is ready, sessions have their copies, and `isSo`.
 * @returns the last status, and why it does not get there. @throws Interrupted
 */
export async function whole(
  { control, interrupted, patience }: Watched,
  isSo: (status: Status) => boolean = () => true,
): Promise<{ readonly status?: Status; readonly problem?: string }> {
  const limit = AbortSignal.any([interrupted, AbortSignal.timeout(patience)]);
  let status: Status | undefined;
  while (!limit.aborted) {
    // Its controller may just be away.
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

/** One instance alone has nobody to give copies to. */
function hasCopies({ copies, ready }: ServiceStatus): boolean {
  if (copies === undefined || ready < 2) return true;
  return copies.alone + copies.incomplete + copies.silent.length === 0;
}
