/** Reads and steers an application's canaries. */
import { OperationError, pollUntil, UserError } from '@holdfast/base';
import type { ApplicationControl, RolloutRequest, RolloutStatus } from '@holdfast/engine/status';

export type ServiceRollout = RolloutStatus & { readonly service: string };

/** How long the controller may take to act on a request, in ms. */
const REQUEST_TIMEOUT = 60_000;

/** @throws UserError for an unknown service */
export async function canariesOf(
  control: ApplicationControl,
  service: string | undefined,
): Promise<ServiceRollout[]> {
  const status = await control.status();
  if (status === undefined)
    throw new OperationError('the application is still starting; try again in a moment');
  const chosen = status.services.filter(({ name }) => (service ?? name) === name);
  if (service !== undefined && chosen.length === 0)
    throw new UserError(
      `there is no service ${service}; the services are ${status.services.map(({ name }) => name).join(', ')}`,
    );
  return chosen.flatMap(({ name, rollout }) => (rollout === undefined ? [] : { service: name, ...rollout }));
}

/** Resolves with the canaries once the controller has acted. */
export async function steerCanaries(
  control: ApplicationControl,
  { action, service }: { readonly action: RolloutRequest['action']; readonly service: string | undefined },
  signal: AbortSignal,
): Promise<ServiceRollout[]> {
  const release = (await control.status())?.release;
  let canaries = await canariesOf(control, service);
  const states = ['serving', 'paused', ...(action === 'promote' ? [] : ['starting'])];
  const chosen = canaries.filter(({ state }) => states.includes(state));
  const messages = (): string => canaries.map((one) => `\n${one.service}: ${one.message}`).join('');
  if (chosen.length === 0)
    throw new UserError(`there is no canary to ${action === 'abort' ? 'abort' : 'promote'} now${messages()}`);
  await control.steerRollouts(
    Object.fromEntries(chosen.map(({ service: name, stage }) => [name, { action, stage }])),
  );
  const isPending = ({ stage, state }: ServiceRollout): boolean =>
    action === 'abort'
      ? states.includes(state)
      : chosen.some((one) => one.stage === stage && one.state === state);
  const hasActed = async (): Promise<boolean> => {
    canaries = await canariesOf(control, service);
    return !canaries.some(isPending);
  };
  const isDone = await pollUntil(hasActed, { interval: control.pace, timeout: REQUEST_TIMEOUT, signal });
  if ((await control.status())?.release !== release)
    throw new OperationError('another release has replaced this one');
  if (isDone) return canaries;
  throw new OperationError(`the request is stored, but has not taken effect yet${messages()}`);
}
