/** Observes whether the autoscalers are receiving metrics. Pure. */
import type { ScalingObservation } from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';
import { isScaledByLoad } from '../objects/service-objects.ts';
import { conditionOf, type HorizontalPodAutoscaler } from './kinds.ts';

/** The command that gives a cluster CPU and memory metrics. */
export const INSTALL_METRICS_SERVER =
  'kubectl apply -f https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml';

/** Matches a missing metrics.k8s.io API, but not a pod that has no metrics yet. */
const NO_METRICS_API = /could not find the requested resource|unable to handle the request/;

/**
 * Returns the state of each service that has an autoscaler.
 * @param autoscaler looks up a service's autoscaler
 */
export function observeScaling(
  { services }: App,
  autoscaler: (service: string) => HorizontalPodAutoscaler | undefined,
): Record<string, ScalingObservation> {
  const scaled = services.filter(isScaledByLoad);
  return Object.fromEntries(scaled.map(({ name }) => [name, observed(autoscaler(name))]));
}

function observed(autoscaler: HorizontalPodAutoscaler | undefined): ScalingObservation {
  const active = autoscaler && conditionOf(autoscaler, 'ScalingActive');
  if (active === undefined || active.status === 'Unknown') return { state: 'unknown' };
  if (active.status === 'True') return { state: 'active' };
  const { message = active.reason ?? 'no reason given' } = active;
  const problem = NO_METRICS_API.test(message)
    ? `the cluster provides no resource metrics. Install a metrics server: ${INSTALL_METRICS_SERVER}`
    : message;
  return { state: 'blind', problem };
}
