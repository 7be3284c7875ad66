/** A life in which the autoscaler consolidates nodes, behind a slow load balancer. */
import { testLifeOnCluster } from '../../life-cycle/cluster-life.ts';

export function lifeAutoscaler(): void {
  testLifeOnCluster(0, ['consolidation', 'replaced routers', 'rollback']);
}
