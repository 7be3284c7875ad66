/** A real login server on three nodes that enforce NetworkPolicies. */
import { fromCompose } from './scenarios/keycloak/from-compose.ts';
import { plannedWork } from './scenarios/keycloak/planned-work.ts';
import { journey } from './support/journey.ts';

journey(
  { nodes: 3, env: { HOLDFAST_CLUSTER_POLICIES: '1' } },
  { 'planned-work': plannedWork, 'from-compose': fromCompose },
);
