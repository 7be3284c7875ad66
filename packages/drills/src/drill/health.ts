/** Waits for an application to be healthy, before a fault and after it. */
import { sleep } from '@holdfast/base';
import { describeProblems } from '@holdfast/client';
import type { ApplicationControl, ServiceStatus, Status } from '@holdfast/engine/status';
import type { App } from '@holdfast/spec';
import { Interrupted } from '../load/interrupted.ts';

/** The time allowed for recovery on top of the file's own timeouts, in ms. */
const RECOVERY_TIMEOUT = 90_000;

/** An application whose status is polled. */
export interface PolledApplication {
  readonly control: ApplicationControl;
  readonly interrupted: AbortSignal;
  /** How long recovery may take, in ms. */
  readonly patience: number;
}

/** Adds the longest time that an instance may take to start and to drain. */
export function recoveryTimeout({ services }: App): number {
  const times = services.map(({ health, stateful }) => health.start + (stateful?.drain ?? 0));
  return RECOVERY_TIMEOUT + Math.max(0, ...times);
}

/**
 * Waits until everything is ready, every session has a replica, and `isExpected` holds.
 * @returns the last status, and a problem if time ran out
 * @throws Interrupted
 */
export async function untilHealthy(
  { control, interrupted, patience }: PolledApplication,
  isExpected: (status: Status) => boolean = () => true,
): Promise<{ readonly status?: Status; readonly problem?: string }> {
  const limit = AbortSignal.any([interrupted, AbortSignal.timeout(patience)]);
  let status: Status | undefined;
  while (!limit.aborted) {
    // The controller may be restarting.
    status = (await control.status('full').catch(() => undefined)) ?? status;
    if (status !== undefined && isHealthy(status) && isExpected(status)) return { status };
    await sleep(control.pace, limit);
  }
  if (interrupted.aborted) throw new Interrupted();
  const why = status === undefined ? 'its controller does not respond' : describeProblems(status);
  return {
    ...(status && { status }),
    problem: `not ready again within ${Math.round(patience / 1000)} s: ${why}`,
  };
}

function isHealthy({ state, services, database: { members = [] } }: Status): boolean {
  return state === 'ready' && services.every(isReplicated) && members.every(({ state }) => state === 'ready');
}

/** A single instance has no peer to replicate sessions to. */
function isReplicated({ copies, ready }: ServiceStatus): boolean {
  if (copies === undefined || ready < 2) return true;
  return copies.alone + copies.incomplete + copies.silent.length === 0;
}
