/** Adds what a router has noticed to a status, on both platforms. It changes no state, so no release waits for it. Pure. */
import { defined } from '@holdfast/base';
import { NOTHING_NOTICED } from '@holdfast/router/plan';
import type { Status } from '../platform/status.ts';

export function withRouterReport<Reported extends Status>(
  status: Reported,
  { warnings, failing } = NOTHING_NOTICED,
): Reported {
  const problem = [status.router.problem, ...warnings].filter(Boolean).join('; ') || undefined;
  const services = status.services.map((service) => ({
    ...service,
    instances: service.instances.map((instance) => ({
      ...instance,
      ...defined({ problem: instance.state === 'ready' ? failing[instance.id] : undefined }),
    })),
  }));
  return { ...status, services, router: { ...status.router, ...defined({ problem }) } };
}
