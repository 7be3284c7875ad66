/**
 * Describes what keeps users from reaching the routers, or soon will: certificates, and a Gateway that does not accept
 * the route. None of it blocks a release. Pure.
 */
import type { HttpRoute } from '@holdfast/kube';
import type { App, Gateway } from '@holdfast/spec';
import { certificateProblems, type TlsSecret } from '../objects/router-certificate.ts';
import { issuedSecret } from '../objects/router-ingress.ts';

export interface RouterProblemInput {
  readonly app: App;
  readonly secret: (name: string) => TlsSecret | undefined;
  readonly httpRoute: HttpRoute | undefined;
  /** The time in ms since the epoch. */
  readonly now: number;
}

export const NO_GATEWAY_API =
  'router.gateway: the cluster has no HTTPRoute (gateway.networking.k8s.io/v1). ' +
  'Install the Gateway API CRDs and a gateway controller, or use router.ingress';

/** Returns undefined if nothing is wrong. */
export function routerProblem({ app, secret, httpRoute, now }: RouterProblemInput): string | undefined {
  const problems = [
    ...certificateProblems(app, secret, now),
    ...issuerProblems(app, secret),
    ...gatewayProblems(app.router.gateway, httpRoute),
  ];
  return problems.length === 0 ? undefined : problems.join('; ');
}

/** A cluster without cert-manager accepts the annotation and ignores it. */
function issuerProblems(app: App, secret: RouterProblemInput['secret']): string[] {
  const name = issuedSecret(app);
  if (name === undefined || secret(name) !== undefined) return [];
  return [
    `router.ingress: cert-manager has not created the Secret "${name}" yet. If that lasts, ` +
      `check that cert-manager is installed, and run: kubectl describe certificate ${name}`,
  ];
}

function gatewayProblems(gateway: Gateway | undefined, route: HttpRoute | undefined): string[] {
  if (gateway === undefined || route === undefined) return [];
  const parents = (route.status?.parents ?? []).filter(({ parentRef }) => parentRef.name === gateway.name);
  const verdicts = parents.flatMap(({ conditions = [] }) =>
    conditions.filter(({ type }) => type === 'Accepted'),
  );
  if (verdicts.some(({ status }) => status === 'True')) return [];
  const { reason, message } = verdicts[0] ?? {};
  const why = reason === undefined ? 'check that it exists and has a controller' : `${reason}: ${message}`;
  return [`router.gateway: the Gateway "${gateway.name}" has not accepted the HTTPRoute (${why})`];
}
