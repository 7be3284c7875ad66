/** Warns of a load balancer that cannot follow a replacement of the routers. */
import type { Finding } from '@holdfast/client';
import type { App } from '@holdfast/spec';

/** With these annotations, a load balancer sends requests straight to the pods. */
const TARGETS_PODS: Readonly<Record<string, RegExp>> = {
  'alb.ingress.kubernetes.io/target-type': /^ip$/,
  'service.beta.kubernetes.io/aws-load-balancer-nlb-target-type': /^ip$/,
  'cloud.google.com/neg': /"ingress":\s*true|exposed_ports/,
};

/** `minReady` is not required, because a readiness gate may take its place. */
export function balancerFinding({ router }: App): Finding | undefined {
  const annotations = { ...router.annotations, ...router.ingress?.annotations };
  const key = Object.keys(TARGETS_PODS).find((name) => TARGETS_PODS[name]?.test(annotations[name] ?? ''));
  if (key === undefined || router.grace !== undefined) return undefined;
  return {
    check: 'load balancer',
    ok: true,
    warning: true,
    found: `with ${key}, it keeps sending requests to a router that has stopped, so an upgrade fails some`,
    remedy: 'set router.grace and router.minReady to the time that it needs, such as 45s',
  };
}

export function warnOfBalancer(app: App, notify: (message: string) => void): void {
  const { check, found, remedy } = balancerFinding(app) ?? {};
  if (check !== undefined) notify(`warning: ${check}: ${found}; ${remedy}`);
}
