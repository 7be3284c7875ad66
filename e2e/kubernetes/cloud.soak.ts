/** A cluster that behaves like a cloud's, with disks, NetworkPolicies, a node autoscaler and a load balancer. */
import { databaseAccounts } from './scenarios/cloud/database-accounts.ts';
import { drills } from './scenarios/cloud/drills.ts';
import { lifeAutoscaler } from './scenarios/cloud/life-autoscaler.ts';
import { lifeLostNode } from './scenarios/cloud/life-lost-node.ts';
import { lifeNewNode } from './scenarios/cloud/life-new-node.ts';
import { networkPolicies } from './scenarios/cloud/network-policies.ts';
import { journey } from './support/journey.ts';

journey(
  { nodes: 2, isCloud: true },
  // Each life needs a new cloud without Holdfast, so they come first.
  { 'life-new-node': lifeNewNode, 'life-lost-node': lifeLostNode, 'life-autoscaler': lifeAutoscaler },
  { 'database-accounts': databaseAccounts, 'network-policies': networkPolicies, drills },
);
