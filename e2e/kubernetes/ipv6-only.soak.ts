/** A cluster whose pods and Services have no IPv4 address. */
import { handoff } from './scenarios/ipv6-only/handoff.ts';
import { journey } from './support/journey.ts';

journey({ nodes: 2, env: { HOLDFAST_CLUSTER_IPV6: 'only' } }, { handoff });
