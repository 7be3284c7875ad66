/**
 * The routes phase on a cluster applies the routers' objects and plans an owner table for each stateful service.
 * Routers watch the endpoints and the tables themselves, and this phase waits until they have caught up.
 */
import type { Service } from '@holdfast/spec';
import type { ClusterStep } from '../../platform/step.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';
import { planObjects } from './objects.ts';
import { planOwners } from './owners.ts';
import { HANDOFF_PACES, planSessions, unsettledSessions } from './sessions.ts';

export function planClusterRoutes(input: PhaseInput): PhasePlan<ClusterStep> {
  const { latest, active = latest } = input.desired;
  const { steps, waiting } = planObjects('routes', input);
  const stateful = active.app.services.filter(
    (service) => service.stateful !== undefined && active.serving?.idle === undefined,
  );
  const owners = stateful.flatMap((service) => ownersOf(service, input));
  const { state, problem, lacks = [] } = input.observed.router;
  const reasons = state === 'ready' ? lacks : [problem ?? 'starting'];
  const router = reasons.map((reason) => ({ part: 'router', reason }));
  const sessions = stateful.flatMap((service) => unsettledSessions(service, input));
  return { steps: [...steps, ...owners], waiting: [...waiting, ...router, ...sessions] };
}

function ownersOf(service: Service, input: PhaseInput): ClusterStep[] {
  if (service.stateful?.handoff === true) return planSessions(service, input, HANDOFF_PACES.cluster);
  const own = input.observed.instances.filter((instance) => instance.service === service.name);
  return planOwners(service, own, input);
}
