/** Turns maintenance on or off, and waits until that is in effect. */
import { OperationError, pollUntil, withTargetFlags } from '@holdfast/base';
import { targetFlags, type AppClient, type Target } from '@holdfast/client';
import type { AppStatus } from '@holdfast/engine/status';

/** The default limit of the wait, which a running job may need, in ms. */
const TIMEOUT = 600_000;

/** @throws OperationError if it has not taken effect in time; the request then stands */
export async function switchMaintenance(
  client: AppClient,
  { isOn, timeout = TIMEOUT }: { readonly isOn: boolean; readonly timeout?: number },
  target: Target,
): Promise<AppStatus> {
  await client.setMaintenance(isOn);
  let pending: readonly string[] = [];
  const done = await pollUntil(
    async () => {
      const status = await client.status();
      const now = pendingOf(status, isOn);
      for (const text of now.filter((one) => !pending.includes(one))) target.notify(`waiting: ${text}`);
      pending = now;
      return now.length === 0 && status;
    },
    { interval: client.pace, timeout, signal: target.interrupted },
  );
  if (done !== undefined) return done;
  const what = isOn ? 'maintenance' : 'the end of maintenance';
  const text = `${what} is requested, but not in effect yet: ${pending.join('; ')}. See: holdfast status`;
  throw new OperationError(withTargetFlags(text, targetFlags(target)));
}

function pendingOf(status: AppStatus | undefined, isOn: boolean): readonly string[] {
  if (status === undefined || (status.maintenance !== undefined) !== isOn)
    return ['the controller has not seen the request yet'];
  if (status.maintenance !== undefined) return status.maintenance.pending;
  return status.waiting.some(({ part }) => part === 'router') ? ['the router does not serve users yet'] : [];
}
